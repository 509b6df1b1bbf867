openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /files/{name}.json:
    get:
      operationId: a
      parameters: [{name: name, in: path, required: true, schema: {type: string}}]
      responses: {"200": {description: ok}}
