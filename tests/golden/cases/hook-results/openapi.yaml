openapi: 3.0.3
info: {title: Responses for which a hook may return nil, version: "1"}
paths:
  /take:
    post:
      operationId: take
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses:
        "200": {description: a job or none, content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}
  /queue:
    post:
      operationId: queue
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses:
        "202": {description: queued, content: {}}
  /start:
    post:
      operationId: start
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses:
        "202": {description: the job's name, content: {application/json: {schema: {type: string}}}}
  /create:
    put:
      operationId: create
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses:
        "200": {description: replaced}
        "201": {description: created}
  /ensure:
    put:
      operationId: ensure
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses:
        "200": {description: already exists}
        "201": {description: the job's name, content: {application/json: {schema: {type: string}}}}
components:
  schemas:
    Job: {type: object, nullable: true, properties: {name: {type: string}}}
