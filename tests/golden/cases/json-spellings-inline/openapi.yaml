# The spellings of JSON share the shape of an inline schema. Each must still keep its own field.
openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /object:
    post:
      requestBody:
        content:
          "application/json": {schema: {properties: {a: {type: string, enum: [x]}}}}
          "text/json": {schema: {properties: {a: {type: string, enum: [x]}}}}
          "application/*+json": {schema: {properties: {a: {type: string, enum: [x]}}}}
      responses: {"204": {description: done}}
  /free:
    post:
      requestBody:
        content:
          "application/json": {schema: {type: object}}
          "text/json": {schema: {type: object}}
          "application/*+json": {schema: {type: object}}
      responses: {"204": {description: done}}
  /any:
    post:
      requestBody:
        content:
          "application/json": {schema: {}}
          "text/json": {schema: {}}
          "application/*+json": {schema: {}}
      responses: {"204": {description: done}}
  /text:
    post:
      requestBody:
        content:
          "application/json": {schema: {type: string, maxLength: 3}}
          "text/json": {schema: {type: string, maxLength: 3}}
          "application/*+json": {schema: {type: string, maxLength: 3}}
      responses: {"204": {description: done}}
  /map:
    post:
      requestBody:
        content:
          "application/json": {schema: {additionalProperties: {$ref: "#/components/schemas/Note"}}}
          "text/json": {schema: {additionalProperties: {$ref: "#/components/schemas/Note"}}}
          "application/*+json": {schema: {additionalProperties: {$ref: "#/components/schemas/Note"}}}
      responses: {"204": {description: done}}
  /wrapped:
    post:
      requestBody:
        content:
          "application/json": {schema: {allOf: [{$ref: "#/components/schemas/Note"}], description: A note.}}
          "text/json": {schema: {allOf: [{$ref: "#/components/schemas/Note"}], description: A note.}}
          "application/*+json": {schema: {allOf: [{$ref: "#/components/schemas/Note"}], description: A note.}}
      responses: {"204": {description: done}}
  /nullable:
    post:
      requestBody:
        content:
          "application/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: "null"}]}}
          "text/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: "null"}]}}
          "application/*+json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: "null"}]}}
      responses: {"204": {description: done}}
  /narrowed:
    post:
      requestBody:
        content:
          "application/json": {schema: {$ref: "#/components/schemas/Note", required: [text]}}
          "text/json": {schema: {$ref: "#/components/schemas/Note", required: [text]}}
          "application/*+json": {schema: {$ref: "#/components/schemas/Note", required: [text]}}
      responses: {"204": {description: done}}
  /union:
    post:
      requestBody:
        content:
          "application/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: integer}]}}
          "text/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: integer}]}}
          "application/*+json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}, {type: integer}]}}
      responses: {"204": {description: done}}
  /single:
    post:
      requestBody:
        content:
          "application/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}]}}
          "text/json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}]}}
          "application/*+json": {schema: {oneOf: [{$ref: "#/components/schemas/Note"}]}}
      responses: {"204": {description: done}}
components:
  schemas:
    Note: {type: object, properties: {text: {type: string}}}
