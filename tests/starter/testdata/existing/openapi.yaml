openapi: 3.0.3
info: {title: Namespaces of a team's catalog, version: "1"}
paths:
  /v1/config:
    get:
      operationId: getConfig
      responses:
        "200": {description: settings, content: {application/json: {schema: {type: object}}}}
  /v1/namespaces:
    post:
      operationId: createNamespace
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Namespace"}}}}
      responses:
        "200": {description: created, content: {application/json: {schema: {$ref: "#/components/schemas/Namespace"}}}}
  /v1/namespaces/{name}:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: loadNamespace
      responses:
        "200": {description: found, content: {application/json: {schema: {$ref: "#/components/schemas/Namespace"}}}}
    delete:
      operationId: dropNamespace
      responses:
        "204": {description: dropped}
components:
  schemas:
    Namespace:
      type: object
      required: [namespace]
      properties:
        namespace: {type: array, items: {type: string}}
        properties: {type: object, additionalProperties: {type: string}}
