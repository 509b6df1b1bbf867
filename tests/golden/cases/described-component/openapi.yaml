# A component that only describes a $ref has a Go type of its own, so a type switch can tell it from its target.
openapi: 3.0.3
info: {title: Tasks, version: "1"}
paths:
  /task:
    get:
      operationId: getTask
      parameters: [{name: X-Trace, in: header, schema: {type: string}}]
      responses:
        "200": {description: the task, content: {application/json: {schema: {$ref: "#/components/schemas/Task"}}}}
components:
  schemas:
    Person: {type: object, properties: {name: {type: string}}}
    Owner: {allOf: [{$ref: "#/components/schemas/Person"}, {description: The owner of a task.}]}
    Level: {type: string, enum: [low, high]}
    Priority: {allOf: [{$ref: "#/components/schemas/Level"}, {description: The priority of a task.}]}
    Task:
      type: object
      properties:
        author: {$ref: "#/components/schemas/Person"}
        owner: {$ref: "#/components/schemas/Owner"}
        effort: {$ref: "#/components/schemas/Level"}
        priority: {$ref: "#/components/schemas/Priority"}
