openapi: 3.0.3
info: {title: Wire, version: "1"}
paths:
  /lamp:
    put:
      operationId: putLamp
      requestBody: {required: true, content: &lamp {application/json: {schema: {$ref: "#/components/schemas/Lamp"}}}}
      responses: {"200": {description: ok, content: *lamp}}
  /colour:
    put:
      operationId: putColour
      requestBody: {required: true, content: &colour {application/json: {schema: {$ref: "#/components/schemas/Colour"}}}}
      responses: {"200": {description: ok, content: *colour}}
  /inline:
    put:
      operationId: putInline
      requestBody: {required: true, content: &inline {application/json: {schema: &bytes {type: array, items: {type: integer, format: uint8}}}}}
      responses: {"200": {description: ok, content: *inline}}
  /any:
    get:
      operationId: getAny
      responses:
        "200": {description: empty}
        "201": {description: ok, content: &cat {application/json: {schema: {$ref: "#/components/schemas/Cat"}}}}
        "202": {description: ok, content: {application/vnd.home+json: {schema: {$ref: "#/components/schemas/Home"}}}}
        "203": {description: ok, content: {text/plain: {}}}
        "206": {description: ok, content: {image/png: {}}}
        "207": {description: ok, content: {application/json: {schema: {type: object, properties: {a: {type: string}}}}}}
        "208": {description: ok, content: {application/json: {}}}
  /range:
    get:
      operationId: getRange
      responses: {"2XX": {description: ok, content: *cat}, "204": {description: empty}, "304": {description: same}}
  /file:
    get:
      operationId: getFile
      responses: {"200": {description: ok, content: {application/octet-stream: {}}}}
  /maybe:
    get:
      operationId: getMaybe
      responses: {"200": {description: ok, content: {application/json: {schema: {$ref: "#/components/schemas/MaybePet"}}}}}
  /search:
    get:
      operationId: search
      parameters:
        - {name: flag, in: query, allowEmptyValue: true, schema: {type: boolean}}
        - {name: order, in: query, allowEmptyValue: true, schema: {type: string, enum: [up, down]}}
        - {name: count, in: query, schema: {type: integer, nullable: true}}
        - {name: size, in: query, schema: {type: integer}}
        - {name: list, in: query, explode: false, schema: &numbers {type: array, items: {type: integer}}}
        - {name: pipes, in: query, style: pipeDelimited, schema: *numbers}
        - {name: rgb, in: query, explode: false, schema: {$ref: "#/components/schemas/Colour"}}
        - {name: link, in: query, allowReserved: true, schema: {type: string}}
        - {name: Host, in: header, required: true, schema: {type: string}}
        - {name: Numbers, in: header, schema: *numbers}
      responses: {"200": {description: ok, content: {text/plain: {}}}}
components:
  schemas:
    Colour: *bytes
    Level: {type: integer, format: uint8, enum: [1, 2]}
    Lamp:
      type: object
      properties:
        colour: {$ref: "#/components/schemas/Colour"}
        either: {oneOf: [*bytes, {type: string}]}
        inline: *bytes
        levels: {type: array, items: {$ref: "#/components/schemas/Level"}}
        maybe: {<<: *bytes, nullable: true}
        named: {type: object, additionalProperties: *bytes}
        rows: {type: array, items: *bytes}
    Cat: {type: object, required: [lives], properties: {lives: {type: integer}}}
    Tag: {type: object, patternProperties: {a: {type: string}}}
    Collar:
      type: object
      required: [tag, spare, anything]
      properties:
        tag: &tag {$ref: "#/components/schemas/Tag"}
        spare: {allOf: [*tag], nullable: true}
        anything: {}
        old: *tag
    Cage: {type: object, required: [pet], properties: {pet: &pet {$ref: "#/components/schemas/Pet"}}}
    Pet: {oneOf: &pets [{$ref: "#/components/schemas/Cat"}, {$ref: "#/components/schemas/Cage"}]}
    MaybePet: {nullable: true, oneOf: *pets}
    NamedPet: {properties: {name: {type: string}, friend: *pet, withCat: {type: boolean}}, oneOf: *pets}
    Home:
      type: object
      required: [pets, named, rooms, maybe, maybes, beds]
      properties:
        pets: {type: array, items: *pet}
        named: {type: array, items: {$ref: "#/components/schemas/NamedPet"}}
        rooms: {type: object, additionalProperties: {$ref: "#/components/schemas/Cage"}}
        collar: {$ref: "#/components/schemas/Collar"}
        visitor: {allOf: [*pet, {description: d}]}
        level: {allOf: [{$ref: "#/components/schemas/Level"}, {description: d}]}
        guest: *pet
        maybe: &maybe {$ref: "#/components/schemas/MaybePet"}
        maybes: {type: array, items: *maybe}
        beds: {type: object, additionalProperties: *maybe}
