openapi: 3.0.3
info: {title: Accounts, version: "1"}
paths:
  /users:
    post:
      operationId: signUp
      requestBody: {content: {application/json: {schema: {properties: {password: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/Token"}}
  /keys:
    post:
      operationId: rotate
      responses: {"200": {$ref: "#/components/responses/Token"}}
  /invitations/{token}:
    post:
      operationId: accept
      parameters: [{name: token, in: path, required: true, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/Token"}}
components:
  responses:
    Token: {description: ok, content: {application/json: {schema: {properties: {token: {type: string}}}}}}
