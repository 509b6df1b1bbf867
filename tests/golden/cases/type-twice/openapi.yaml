# oapi-codegen gives two types of this body the same name.
openapi: 3.1.0
info: {title: Types, version: "1"}
paths:
  /a:
    post:
      operationId: a
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                c: {anyOf: [{type: array, items: {type: string}}, {type: array, items: {type: integer}}]}
              additionalProperties:
                type: object
                properties:
                  c: {oneOf: [{type: boolean}, {type: integer}]}
      responses: {"204": {description: done}}
