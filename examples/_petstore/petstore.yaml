openapi: 3.0.3
info: {title: Petstore, version: "1"}
paths:
  /users:
    post:
      operationId: signUp
      requestBody: &user {content: {application/json: {schema: {$ref: "#/components/schemas/User"}}}}
      responses: &session
        "201": {description: OK, content: {application/json: {schema: {properties: {token: {type: string}}}}}}
  /sessions:
    post: {operationId: logIn, requestBody: *user, responses: *session}
  /pets:
    post:
      operationId: addPet
      security: [bearer: []]
      requestBody: {content: &pet {application/json: {schema: {$ref: "#/components/schemas/Pet"}}}}
      responses: {"201": {description: OK, content: *pet}}
components:
  securitySchemes: {bearer: {type: http, scheme: bearer}}
  schemas:
    User: {properties: {name: {type: string}, password: {type: string}}}
    Pet: {properties: {id: {type: integer}, name: {type: string}}}
