# Only the first path identifies this spec as Iceberg's, and the "only" setting omits it.
openapi: 3.0.3
info: {title: Paths without a prefix, version: "1"}
paths:
  /v1/{prefix}/namespaces:
    get:
      operationId: listNamespaces
      parameters: [{name: prefix, in: path, required: true, schema: {type: string}}]
      responses: {"204": {description: Done}}
  /v1/config:
    get:
      operationId: getConfig
      responses:
        "200": {description: Done, content: {application/json: {schema: {$ref: "#/components/schemas/CatalogConfig"}}}}
  /v1/admin/compact:
    post:
      operationId: compact
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses: {"204": {description: Done}}
  /v1/admin/tables/rename:
    post:
      operationId: rename
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses: {"204": {description: Done}}
  /v1/admin/namespaces/{namespace}/usage:
    get:
      operationId: inspect
      parameters: [{name: namespace, in: path, required: true, schema: {type: string}}]
      responses: {"204": {description: Done}}
  /v1/admin/namespaces:
    get:
      operationId: children
      parameters: [{name: parent, in: query, allowEmptyValue: true, schema: {type: string}}]
      responses: {"204": {description: Done}}
components:
  schemas:
    CatalogConfig:
      type: object
      required: [defaults, overrides]
      properties:
        defaults: {type: object, additionalProperties: {type: string}}
        overrides: {type: object, additionalProperties: {type: string}}
