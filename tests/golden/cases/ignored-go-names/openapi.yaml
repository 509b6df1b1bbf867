# Without a setting, x-go-name renames no parameter, constant or operation, even in a collision.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /notes:
    post:
      operationId: addNote
      x-go-name: Annotate
      parameters: # their types differ, so that a comparison of the Go API sees a field that moves
        - {name: sortBy, in: query, x-go-name: Order, schema: {type: integer}}
        - {name: sort_by, in: query, schema: {type: string}}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Note"}}}}
      responses: {"204": {description: done}}
    patch: {operationId: add_note, responses: {"204": {description: done}}}
  /ids:
    get: {operationId: findId, responses: {"204": {description: done}}}
    put: {operationId: findID, x-go-name: Search, responses: {"204": {description: done}}}
    post:
      operationId: findId
      x-go-name: Again
      requestBody: {content: {application/json: {schema: {properties: {text: {type: string}}}}}}
      responses: {"200": {description: done, content: {application/json: {schema: {properties: {id: {type: string}}}}}}}
    delete: {operationId: "削除", x-go-name: Remove, responses: {"204": {description: done}}}
components:
  schemas:
    Note: {properties: {state: {type: string, enum: [inUse, in_use], x-go-name: {inUse: Busy}}}}
