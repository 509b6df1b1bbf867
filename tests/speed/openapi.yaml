# Operations like Iceberg's, reduced to the constructs that all three generators support.
openapi: 3.0.3
info: {title: Speed, version: "1"}
paths:
  /v1/namespaces/{namespace}/tables:
    get:
      operationId: listTables
      parameters:
        - {name: namespace, in: path, required: true, schema: {type: string}}
        - {name: pageToken, in: query, schema: {type: string}}
        - {name: pageSize, in: query, schema: {type: integer, format: int64, minimum: 1}}
      responses:
        "200": {description: one table, content: {application/json: {schema: {$ref: "#/components/schemas/Identifier"}}}}
    post:
      operationId: createTable
      parameters:
        - {name: namespace, in: path, required: true, schema: {type: string}}
        - {name: stage, in: query, schema: {type: boolean}}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Table"}}}}
      responses:
        "200": {description: the table, content: {application/json: {schema: {$ref: "#/components/schemas/Table"}}}}
  /v1/namespaces/{namespace}/tables/{table}:
    post:
      operationId: updateTable
      parameters:
        - {name: namespace, in: path, required: true, schema: {type: string}}
        - {name: table, in: path, required: true, schema: {type: string}}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Commit"}}}}
      responses:
        "200": {description: the table, content: {application/json: {schema: {$ref: "#/components/schemas/Table"}}}}
    delete:
      operationId: dropTable
      parameters:
        - {name: namespace, in: path, required: true, schema: {type: string}}
        - {name: table, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: dropped}
  /v1/owner:
    post:
      operationId: setOwner
      requestBody: {required: true, content: {application/x-www-form-urlencoded: {schema: {$ref: "#/components/schemas/Owner"}}}}
      responses:
        "200": {description: the owner, content: {application/json: {schema: {$ref: "#/components/schemas/Owner"}}}}
  /v1/register:
    post:
      operationId: registerTable
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Identifier"}}}}
      responses:
        "200": {description: the name, content: {application/json: {schema: {$ref: "#/components/schemas/Identifier"}}}}
components:
  schemas:
    Identifier:
      type: object
      required: [namespace, name, version]
      properties:
        namespace: {type: string}
        name: {type: string, minLength: 1}
        version: {type: integer, format: int64, minimum: 1}
    Owner:
      type: object
      required: [name, team, level]
      properties:
        name: {type: string, minLength: 1}
        team: {type: string}
        level: {type: integer, format: int64, minimum: 1}
    Table:
      type: object
      required: [name, columns, properties]
      properties:
        name: {type: string, minLength: 1}
        columns: {type: array, items: {$ref: "#/components/schemas/Column"}}
        properties: {$ref: "#/components/schemas/Properties"}
    Column:
      type: object
      required: [id, name, type, required]
      properties:
        id: {type: integer, format: int64, minimum: 1}
        name: {type: string}
        type: {type: string, enum: [long, string, timestamp]}
        required: {type: boolean}
        doc: {type: string}
    Properties: {type: object, additionalProperties: {type: string}}
    Commit:
      type: object
      required: [updates]
      properties:
        updates: {type: array, items: {$ref: "#/components/schemas/Update"}}
    Update:
      oneOf: [{$ref: "#/components/schemas/AddSchema"}, {$ref: "#/components/schemas/SetProperties"}]
      discriminator:
        propertyName: action
        mapping: {add-schema: "#/components/schemas/AddSchema", set-properties: "#/components/schemas/SetProperties"}
    AddSchema:
      type: object
      required: [action, columns]
      properties:
        action: {type: string}
        columns: {type: array, items: {$ref: "#/components/schemas/Column"}}
    SetProperties:
      type: object
      required: [action, updates]
      properties:
        action: {type: string}
        updates: {$ref: "#/components/schemas/Properties"}
