# Unions that repeat the properties of variants which forbid each other's properties.
openapi: 3.0.3
info: {title: Contacts, version: "1"}
paths:
  /all:
    post:
      operationId: add
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/All"}}}}
      responses: {"204": {description: added}}
components:
  schemas:
    All:
      type: object
      properties:
        contact: {$ref: "#/components/schemas/Contact"}
        extended: {$ref: "#/components/schemas/Extended"}
        nested: {$ref: "#/components/schemas/Nested"}
        mixed: {$ref: "#/components/schemas/Mixed"}
        open: {$ref: "#/components/schemas/Open"}
        tagged: {$ref: "#/components/schemas/Tagged"}
        partial: {$ref: "#/components/schemas/Partial"}
        named: {$ref: "#/components/schemas/Named"}
    Contact:
      type: object
      properties: {id: {type: string}, email: {type: string}, phone: {type: string}}
      oneOf:
        - $ref: "#/components/schemas/ByEmail"
        - $ref: "#/components/schemas/ByPhone"
        - $ref: "#/components/schemas/ByPager"
    ByEmail: {type: object, required: [email], properties: {email: {type: string}}, additionalProperties: false}
    ByPhone: {type: object, required: [phone], properties: {phone: {type: string}}, additionalProperties: false}
    ByPager: {type: object, required: [pager], properties: {pager: {type: integer}}, additionalProperties: {type: integer}}
    ByPost: {type: object, required: [street], properties: {street: {type: string}}, additionalProperties: false}
    Fields: {type: object, properties: {email: {type: string, nullable: true}, phone: {type: string}}}
    Extended:
      allOf:
        - $ref: "#/components/schemas/Fields"
        - oneOf: [{$ref: "#/components/schemas/ByEmail"}, {$ref: "#/components/schemas/ByPhone"}]
    Nested:
      type: object
      properties: {email: {type: string}, phone: {type: string}}
      oneOf: [{$ref: "#/components/schemas/Direct"}, {$ref: "#/components/schemas/ByPager"}]
    Direct:
      oneOf: [{$ref: "#/components/schemas/ByEmail"}, {$ref: "#/components/schemas/ByPhone"}]
    Mixed:
      type: object
      properties: {id: {type: string}, email: {type: string}}
      oneOf: [{$ref: "#/components/schemas/Inner"}, {$ref: "#/components/schemas/ByPager"}]
    Inner:
      anyOf: [{$ref: "#/components/schemas/ByEmail"}, {$ref: "#/components/schemas/ByFax"}, {$ref: "#/components/schemas/OpenPhone"}]
    ByFax: {type: object, required: [fax], properties: {fax: {type: string}, id: {type: string}}, additionalProperties: false}
    Open:
      type: object
      properties: {id: {type: string}, email: {type: string}, phone: {type: string}}
      oneOf: [{$ref: "#/components/schemas/OpenDirect"}, {$ref: "#/components/schemas/ByPager"}]
    OpenDirect:
      oneOf: [{$ref: "#/components/schemas/OpenEmail"}, {$ref: "#/components/schemas/OpenPhone"}]
    OpenEmail: {type: object, required: [email], properties: {email: {type: string}, id: {type: string}}}
    OpenPhone: {type: object, required: [phone], properties: {phone: {type: string}}}
    Tagged:
      type: object
      properties: {kind: {type: string}, email: {type: string}, phone: {type: string}}
      oneOf: [{$ref: "#/components/schemas/Mail"}, {$ref: "#/components/schemas/Call"}]
      discriminator: {propertyName: kind}
    Partial:
      type: object
      properties: {kind: {type: string}, email: {type: string}, phone: {type: string}}
      oneOf:
        - $ref: "#/components/schemas/Mail"
        - $ref: "#/components/schemas/Call"
        - $ref: "#/components/schemas/ByPost"
        - {type: object, required: [other], properties: {other: {type: string}}}
      discriminator: {propertyName: kind, mapping: {MAIL: "#/components/schemas/Mail", CALL: "#/components/schemas/Call"}}
    Named:
      type: object
      required: [email]
      properties: {kind: {type: string}, email: {type: string}}
      oneOf: [{$ref: "#/components/schemas/Mail"}, {$ref: "#/components/schemas/Call"}]
      discriminator: {propertyName: kind}
    Mail: {type: object, required: [email], properties: {kind: {type: string}, email: {type: string}}, additionalProperties: false}
    Call: {type: object, required: [phone], properties: {kind: {type: string}, phone: {type: string}}, additionalProperties: false}
