# Unions without a discriminator, in which a value fits several variants.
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
        result: {$ref: "#/components/schemas/Result"}
        either: {$ref: "#/components/schemas/Either"}
        outer: {$ref: "#/components/schemas/Outer"}
        batch: {$ref: "#/components/schemas/Batch"}
        loose: {$ref: "#/components/schemas/Loose"}
    Result:
      properties: {job: {type: integer}}
      anyOf: [{$ref: "#/components/schemas/Failed"}, {$ref: "#/components/schemas/Succeeded"}]
    Either: {oneOf: [{$ref: "#/components/schemas/Succeeded"}, {$ref: "#/components/schemas/Failed"}]}
    Outer: {anyOf: [{$ref: "#/components/schemas/Coded"}, {$ref: "#/components/schemas/Either"}]}
    Batch: {oneOf: [{$ref: "#/components/schemas/Successes"}, {$ref: "#/components/schemas/Failures"}]}
    Loose: {anyOf: [{$ref: "#/components/schemas/Labels"}, {$ref: "#/components/schemas/Coded"}, {$ref: "#/components/schemas/Failed"}]}
    Successes: {type: array, items: {$ref: "#/components/schemas/Succeeded"}}
    Failures: {type: array, items: {$ref: "#/components/schemas/Failed"}}
    Succeeded: {type: object, properties: {}}
    Labels: {type: object, additionalProperties: {type: string}}
    Coded: {properties: {code: {type: integer}}}
    Failed: {properties: {error: {type: string}, code: {type: integer}, cause: {$ref: "#/components/schemas/Coded"}}}
