# Proposed additions to Iceberg's spec: operations that create and drop functions.
paths:
  /v1/{prefix}/namespaces/{namespace}/functions:
    post:
      operationId: createFunction
      parameters: [{$ref: "#/components/parameters/idempotency-key"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/CreateFunctionRequest"}}}
      responses: {"200": {$ref: "#/components/responses/LoadFunctionResponse"}}
  /v1/{prefix}/namespaces/{namespace}/functions/{function}:
    delete:
      operationId: dropFunction
      parameters: [{$ref: "#/components/parameters/idempotency-key"}]
      responses: {"204": {description: dropped}}
components:
  schemas:
    CreateFunctionRequest:
      type: object
      required: [name, definitions]
      properties:
        name: {type: string}
        definitions: {type: array, items: {$ref: "#/components/schemas/FunctionDefinition"}}
