# Several media types for JSON, as in the specs from ASP.NET.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /three:
    post:
      operationId: three
      requestBody:
        required: true
        content:
          "application/json-patch+json": {schema: {$ref: "#/components/schemas/Note"}}
          "application/json": {schema: {$ref: "#/components/schemas/Note"}}
          "text/json": {schema: {$ref: "#/components/schemas/Note"}}
          "application/*+json": {schema: {$ref: "#/components/schemas/Note"}}
      responses: {"204": {description: done}}
  /list:
    post:
      operationId: list
      requestBody:
        required: true
        content:
          "application/json": {schema: {type: array, items: {$ref: "#/components/schemas/Note"}}}
          "text/json": {schema: {type: array, items: {$ref: "#/components/schemas/Note"}}}
          "application/*+json": {schema: {type: array, items: {$ref: "#/components/schemas/Note"}}}
      responses: {"204": {description: done}}
  /versioned:
    post:
      operationId: versioned
      requestBody:
        required: true
        content:
          "application/json; v=1.0": {schema: {$ref: "#/components/schemas/Note"}}
          "text/json; v=1.0": {schema: {$ref: "#/components/schemas/Note"}}
          "application/*+json; v=1.0": {schema: {$ref: "#/components/schemas/Note"}}
      responses: {"204": {description: done}}
  /two:
    post:
      operationId: two
      requestBody:
        required: true
        content:
          "application/json": {schema: {$ref: "#/components/schemas/Note"}}
          "text/json": {schema: {$ref: "#/components/schemas/Note"}}
          "application/xml": {schema: {$ref: "#/components/schemas/Note"}}
          "application/x-www-form-urlencoded": {schema: {$ref: "#/components/schemas/Note"}}
      responses: {"204": {description: done}}
  /alone:
    post:
      operationId: alone
      requestBody:
        required: true
        content:
          "text/json": {schema: {$ref: "#/components/schemas/Note"}}
      responses: {"204": {description: done}}
  /different:
    post:
      operationId: different
      requestBody:
        required: true
        content:
          "application/json": {schema: {type: integer}}
          "text/json": {schema: {$ref: "#/components/schemas/Note"}}
      responses: {"204": {description: done}}
  /anything:
    post:
      operationId: anything
      requestBody:
        required: true
        content:
          "application/json": {schema: {$ref: "#/components/schemas/Note"}}
          "*/*": {schema: {type: string, format: binary}}
      responses: {"204": {description: done}}
  /file:
    post:
      operationId: file
      requestBody:
        required: true
        content:
          "text/json": {schema: {type: string, format: binary}}
      responses: {"204": {description: done}}
components:
  schemas:
    Note: {type: object, required: [text], properties: {text: {type: string}}}
