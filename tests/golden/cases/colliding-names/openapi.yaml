# Names that want one Go name.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /orders/{id}:
    post:
      operationId: addOrder
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: id, in: query, x-go-name: Other, schema: {type: integer}}
        - {name: sort_by, in: query, schema: {type: string}}
        - {name: sortBy, in: query, schema: {type: string}}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
      responses: {"204": {description: done}}
  /orders:
    put:
      operationId: add_order
      responses: {"204": {description: done}}
components:
  schemas:
    Order:
      properties:
        user_id: {type: string}
        userId: {type: string}
        state: {type: string, enum: [in_progress, inProgress]}
