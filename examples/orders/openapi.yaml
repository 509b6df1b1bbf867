openapi: 3.1.0
info: {title: Orders, version: "1"}
security: [{bearer: []}, {badge: []}, {link: []}, {visit: []}]
paths:
  /orders:
    post:
      operationId: createOrder
      summary: Order an item
      parameters:
        - $ref: "#/components/parameters/key"
        - {name: X-Shop, in: header, required: true, schema: {type: string}}
        - {name: traceparent, in: header, schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}
      responses:
        "201":
          description: the order
          content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}
        "409":
          description: too few items are in stock
          content: {application/json: {schema: {$ref: "#/components/schemas/Failure"}}}
        default: {$ref: "#/components/responses/Failure"}
  /orders/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: integer}}]
    get:
      operationId: getOrder
      summary: Read an order
      responses:
        "200":
          description: the order
          content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}
        default: {$ref: "#/components/responses/Failure"}
  /orders/{id}/repeat:
    parameters: [{name: id, in: path, required: true, schema: {type: integer}}]
    post:
      operationId: repeatOrder
      summary: Order the same again
      parameters: [{$ref: "#/components/parameters/key"}]
      responses:
        "303":
          description: the address of the new order
          headers: {Location: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    badge: {type: apiKey, in: header, name: X-Badge}
    link: {type: apiKey, in: query, name: link}
    visit: {type: apiKey, in: cookie, name: visit}
  parameters:
    key: {name: Idempotency-Key, in: header, required: true, schema: {type: string, maxLength: 64}}
  responses:
    Failure:
      description: the request has failed
      content: {application/json: {schema: {$ref: "#/components/schemas/Failure"}}}
  schemas:
    Order:
      type: object
      required: [item]
      properties:
        id: {type: integer, readOnly: true}
        shop: {type: string, readOnly: true}
        item: {type: string, minLength: 1}
        quantity: {type: integer, minimum: 1, default: 1}
        door-code: {type: string, writeOnly: true}
    Failure:
      type: object
      required: [reason]
      properties:
        reason: {type: string}
        in-stock: {type: integer}
