openapi: 3.1.0
info: {title: Descriptions of parameters, version: "1"}
paths:
  /v1/{prefix}/namespaces/{namespace}/folders:
    parameters:
      - {name: prefix, in: path, required: true, schema: {type: string}}
      - $ref: "#/components/parameters/namespace"
    delete:
      operationId: dropFolders
      parameters:
        - name: purge
          in: query
          description: "Also deletes the files.\r\n\r\n+build ignore\n*/ This text stays\0a comment.\n"
          schema: {type: boolean, default: false}
      responses: {"204": {description: done}, "404": {description: missing}}
components:
  parameters:
    namespace: {name: namespace, in: path, required: true, description: The levels are joined by the byte 0x1F., schema: {type: string}}
