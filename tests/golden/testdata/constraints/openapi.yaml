openapi: 3.1.0
info: {title: Constraints, version: "1"}
paths:
  /orders:
    post:
      operationId: order
      parameters:
        - {name: owner, in: query, schema: {type: string, pattern: '^(?!root$)\w+$'}}
        - name: range
          in: query
          explode: false
          schema: {type: array, prefixItems: [{type: string}, {type: integer, minimum: 1}], items: false}
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/Order"}}
      responses: {"204": {description: done}}
  /counts:
    post:
      operationId: count
      requestBody:
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              properties: {kind: {type: string}}
              patternProperties: {'^n': {type: integer}}
              if: {required: [kind]}
              then: {properties: {size: {type: integer}}}
      responses: {"204": {description: done}}
components:
  schemas:
    Source:
      oneOf:
        - {type: string}
        - {type: object, required: [url], properties: {url: {type: [string, "null"]}}}
        - {type: object, required: [file, size], properties: {file: {type: string}, size: {type: integer}}}
        - {type: object, required: [copy], properties: {copy: {$ref: "#/components/schemas/Source"}}}
    Order:
      type: object
      properties:
        payment: {$ref: "#/components/schemas/Payment"}
        nullablePayment:
          type: object
          properties: {card: {type: [string, "null"]}, account: {type: [string, "null"]}}
          oneOf: [{$ref: "#/components/schemas/ByCard"}, {required: [account], properties: {account: {}}}]
        source: {$ref: "#/components/schemas/Source"}
        owner:
          properties: {id: {type: string, readOnly: true}}
          oneOf:
            - {type: object, required: [id], properties: {id: {type: string}}}
            - {type: object, required: [name], properties: {name: {type: string}}}
        subtypes:
          oneOf:
            - {type: object, required: [id], properties: {id: {type: string}}}
            - {type: object, required: [id, name], properties: {id: {type: string}, name: {type: string}}}
        atLeastCard: {$ref: "#/components/schemas/ByCard"}
        overlapping: {oneOf: [{type: string, maxLength: 5}, {type: string, minLength: 2}]}
        delivery:
          type: object
          properties:
            kind: {type: string}
            id: {type: string, readOnly: true}
            address: {type: object, properties: {zip: {type: string}}}
            rows: {type: array, items: {type: integer}}
          dependentRequired: {kind: [id]}
          if: {properties: {kind: {const: post}}, required: [kind]}
          then: {required: [id, address], properties: {address: {required: [zip]}}}
        labels:
          type: object
          properties: {title: {type: string}}
          patternProperties: {'^x-': {type: string, maxLength: 3}}
          additionalProperties: false
        pets: {type: object, patternProperties: {'': {$ref: "#/components/schemas/Pet"}}}
        sealed:
          allOf: [{$ref: "#/components/schemas/Payment"}, {properties: {note: {type: string}}}]
          unevaluatedProperties: false
        filter: {$ref: "#/components/schemas/Filter"}
        lists:
          type: object
          propertyNames: {pattern: '^(?!_)'}
          unevaluatedProperties: {type: array, items: {type: integer}}
        point: {type: array, prefixItems: [{type: number}, {type: string, format: time}], items: {type: boolean}}
        password: {type: string, pattern: '^(?=.*\d)(?=.*[\@\_\!])[\w-.@!\s]{4,2000}$'}
        quoted: {type: string, pattern: '^(")?\p{L}+\1$'}
        plain: {type: string}
        tag: {type: string, oneOf: [{required: [a]}, {required: [b]}]}
        stops:
          type: array
          items: {type: [object, "null"], properties: {id: {type: string, readOnly: true}}}
          if: {minItems: 1}
          then: {items: {required: [id], properties: {name: {type: string}}}}
        members: {type: array, contains: {$ref: "#/components/schemas/Owner"}}
        owners: {type: array, contains: {$ref: "#/components/schemas/Owner"}, unevaluatedItems: false}
        people: {type: array, contains: {oneOf: [{$ref: "#/components/schemas/Owner"}, {required: [role]}]}}
        leads: {type: array, contains: {$ref: "#/components/schemas/Owner"}, maxContains: 1}
        saved: {type: array, contains: {required: [id], properties: {id: {readOnly: true}}}, minContains: 0, maxContains: 1}
        member: {type: object, if: {required: [id], properties: {id: {readOnly: true}}}, then: {required: [phone]}}
        guests: {type: array, not: {contains: {required: [id], properties: {id: {readOnly: true}}}}}
        role: {type: [string, "null"], not: {enum: [admin]}}
        name: {$ref: "#/components/schemas/Name"}
        retired: false
        nothing: {anyOf: [{type: "null"}]}
    Payment:
      type: object
      properties: {card: {type: string}, account: {type: string}, pin: {type: string}, bank: {type: string}}
      oneOf: [{required: [card]}, {required: [account]}]
      dependentRequired: {pin: [bank]}
    Filter:
      unevaluatedProperties: false
      anyOf:
        - {type: object, properties: {op: {const: or}, args: {type: array, items: {$ref: "#/components/schemas/Filter"}}}}
        - {type: object, properties: {op: {const: and}, args: {type: array, items: {$ref: "#/components/schemas/Filter"}}}}
        - {type: object, properties: {op: {const: leaf}}}
    Name: {oneOf: [{$ref: "#/components/schemas/Own"}, {$ref: "#/components/schemas/System"}]}
    Own: {type: string, pattern: '^(?!sys)'}
    System: {type: string, pattern: '^(?=sys)'}
    ByCard: {required: [card]}
    Owner:
      allOf:
        - {type: object, properties: {id: {type: string, readOnly: true}, role: {const: owner}}}
        - {required: [id, role]}
    Pet:
      type: object
      properties: {kind: {type: string}}
      additionalProperties: false
      oneOf: [{$ref: "#/components/schemas/Cat"}, {$ref: "#/components/schemas/Dog"}]
      discriminator: {propertyName: kind}
    Cat: {allOf: [{$ref: "#/components/schemas/Pet"}, {required: [lives], properties: {lives: {type: integer}}}]}
    Dog: {allOf: [{$ref: "#/components/schemas/Pet"}, {required: [bark], properties: {bark: {type: string}}}]}
