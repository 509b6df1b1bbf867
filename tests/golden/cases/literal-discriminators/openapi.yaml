# Discriminators that are numbers or booleans.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /all:
    post:
      operationId: send
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/All"}}}}
      responses: {"200": {description: the same, content: {application/json: {schema: {$ref: "#/components/schemas/All"}}}}}
components:
  schemas:
    All:
      properties:
        mapped: {$ref: "#/components/schemas/Mapped"}
        stated: {$ref: "#/components/schemas/Stated"}
        nested: {$ref: "#/components/schemas/Nested"}
        flag: {$ref: "#/components/schemas/Flag"}
        own: {$ref: "#/components/schemas/Own"}
        base: {$ref: "#/components/schemas/Base"}
        inline: {$ref: "#/components/schemas/Inline"}
        digits: {$ref: "#/components/schemas/Digits"}
    Mapped:
      oneOf: [{$ref: "#/components/schemas/Short"}, {$ref: "#/components/schemas/Long"}]
      discriminator: {propertyName: v, mapping: {1: Short, "-2": Long, "3": Long}}
    Short: {properties: {v: {type: integer}, days: {type: integer}}}
    Long: {required: [v], properties: {v: {type: integer}, until: {type: string}}}
    Stated:
      anyOf: [{$ref: "#/components/schemas/Zero"}, {$ref: "#/components/schemas/Few"}]
      discriminator: {propertyName: v}
    Zero: {required: [v], properties: {v: {const: 0}}}
    Few: {required: [v], properties: {v: {type: integer, enum: [1, 2]}}}
    Nested:
      oneOf: [{$ref: "#/components/schemas/Stated"}, {$ref: "#/components/schemas/Nine"}]
      discriminator: {propertyName: v}
    Nine: {required: [v], properties: {v: {$ref: "#/components/schemas/Version", const: 9}}}
    Version: {type: integer}
    Flag:
      oneOf: [{$ref: "#/components/schemas/Good"}, {$ref: "#/components/schemas/Bad"}]
      discriminator: {propertyName: ok, mapping: {"True": Good, false: Bad}}
    Good: {required: [ok], properties: {ok: {type: boolean}}}
    Bad: {properties: {ok: {type: boolean, enum: [false]}}}
    Own:
      properties: {v: {type: integer}, note: {type: string}}
      oneOf: [{$ref: "#/components/schemas/Left"}, {$ref: "#/components/schemas/Right"}]
      discriminator: {propertyName: v, mapping: {"0": Left, "1": Right, "2": Right}}
    Left: {properties: {left: {type: string}}}
    Right: {properties: {right: {type: string}}}
    Base: {required: [v], properties: {v: {type: integer, enum: [1, 2]}}, discriminator: {propertyName: v}}
    First: {allOf: [{$ref: "#/components/schemas/Base"}, {properties: {v: {enum: [1]}}}]}
    Second: {allOf: [{$ref: "#/components/schemas/Base"}, {properties: {v: {const: 2}}}]}
    Inline:
      oneOf: [{$ref: "#/components/schemas/Short"}, {$ref: "#/components/schemas/Nine"}, {required: [v], properties: {v: {const: 7}}}]
      discriminator: {propertyName: v, mapping: {"1": Short}}
    Digits:
      oneOf: [{$ref: "#/components/schemas/Left"}, {$ref: "#/components/schemas/Right"}]
      discriminator: {propertyName: v, mapping: {"1": Left, "2": Right}}
