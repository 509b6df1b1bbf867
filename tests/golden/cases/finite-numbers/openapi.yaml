# Numbers in each kind of parameter and form.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /parameters/{p}/{label}:
    post:
      operationId: parameters
      parameters:
        - {name: p, in: path, required: true, schema: {$ref: "#/components/schemas/Double"}}
        - {name: label, in: path, required: true, style: label, schema: {$ref: "#/components/schemas/Double"}}
        - {name: q, in: query, schema: {type: number, format: float}}
        - {name: flag, in: query, schema: {type: boolean}}
        - {name: list, in: query, schema: {type: array, items: {$ref: "#/components/schemas/Double"}}}
        - {name: some, in: query, schema: {oneOf: [{$ref: "#/components/schemas/Double"}, {type: array, items: {$ref: "#/components/schemas/Double"}}]}}
        - {name: mixed, in: query, schema: {oneOf: [{$ref: "#/components/schemas/Double"}, {type: boolean}]}}
        - {name: word, in: query, schema: {oneOf: [{$ref: "#/components/schemas/Double"}, {type: string}]}}
        - {name: deep, in: query, style: deepObject, schema: {$ref: "#/components/schemas/Deep"}}
        - {name: joined, in: query, explode: false, schema: {$ref: "#/components/schemas/Flat"}}
        - {name: exploded, in: query, schema: {$ref: "#/components/schemas/Flat"}}
        - {name: H, in: header, schema: {$ref: "#/components/schemas/Double"}}
        - {name: Pairs, in: header, schema: {$ref: "#/components/schemas/Flat"}}
        - {name: c, in: cookie, schema: {$ref: "#/components/schemas/Double"}}
        - {name: words, in: cookie, explode: false, schema: {$ref: "#/components/schemas/Flat"}}
      responses: {"204": {description: done}}
  /cookies:
    post:
      operationId: cookies
      parameters:
        - {name: members, in: cookie, schema: {$ref: "#/components/schemas/Flat"}}
      responses: {"204": {description: done}}
  /styles/{list}/{exploded}/{joined}/{matrix}:
    post:
      operationId: styles
      parameters:
        - {name: list, in: path, required: true, style: label, explode: true, schema: {type: array, items: {$ref: "#/components/schemas/Double"}}}
        - {name: exploded, in: path, required: true, style: label, explode: true, schema: {$ref: "#/components/schemas/Flat"}}
        - {name: joined, in: path, required: true, style: label, schema: {$ref: "#/components/schemas/Flat"}}
        - {name: matrix, in: path, required: true, style: matrix, schema: {$ref: "#/components/schemas/Flat"}}
      responses: {"204": {description: done}}
  /flat:
    post:
      operationId: flat
      requestBody:
        required: true
        content:
          "application/x-www-form-urlencoded": {schema: {$ref: "#/components/schemas/Flat"}}
      responses: {"204": {description: done}}
  /deep:
    post:
      operationId: deep
      requestBody:
        required: true
        content:
          "application/x-www-form-urlencoded": {schema: {$ref: "#/components/schemas/Deep"}}
      responses: {"204": {description: done}}
  /parts:
    post:
      operationId: parts
      requestBody:
        required: true
        content:
          "multipart/form-data": {schema: {$ref: "#/components/schemas/Flat"}}
      responses: {"204": {description: done}}
components:
  schemas:
    Double: {type: number, format: double}
    Flat: {type: object, properties: {x: {$ref: "#/components/schemas/Double"}, name: {type: string}, xs: {type: array, items: {$ref: "#/components/schemas/Double"}}}}
    Deep: {type: object, properties: {rows: {type: array, items: {$ref: "#/components/schemas/Flat"}}, one: {$ref: "#/components/schemas/Flat"}}, additionalProperties: {$ref: "#/components/schemas/Double"}}
