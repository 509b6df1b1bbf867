# A parameter keeps its Go name, and the field for the separator gets another one.
openapi: 3.1.0
info: {title: Folders, version: "1"}
paths:
  /v1/{prefix}/namespaces/{namespace}/folders:
    get:
      operationId: listFolders
      parameters:
        - {name: prefix, in: path, required: true, schema: {type: string}}
        - {name: namespace, in: path, required: true, schema: {type: string}}
        - {name: splitter, in: query, schema: {type: string}}
      responses: {"204": {description: done}}
