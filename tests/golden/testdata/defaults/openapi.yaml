openapi: 3.1.0
info: {title: Bank, version: "1"}
paths:
  /payments:
    post:
      operationId: pay
      parameters: [{name: x-idempotency-key, in: header, schema: {type: string}}]
      requestBody:
        required: true
        content: {application/json: {schema: {required: [amount], properties: {amount: {type: integer, minimum: 1}}}}}
      responses:
        "204": {description: paid}
        "409":
          description: exists
          headers: {Payment-Id: {schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Conflict"}}}
  /actions:
    post:
      operationId: act
      requestBody:
        required: true
        content:
          application/json:
            schema:
              properties:
                inline:
                  allOf:
                    - properties: {note: {type: string}}
                    - &action
                      oneOf: [{$ref: "#/components/schemas/Refund"}, {$ref: "#/components/schemas/Charge"}]
                      discriminator: {propertyName: kind, mapping: {refund: Refund, charge: Charge}}
                referenced: {allOf: [{properties: {note: {type: string}}}, {$ref: "#/components/schemas/Action"}]}
                nested: {allOf: [{properties: {note: {type: string}}}, {allOf: [*action, {properties: {by: {type: string}}}]}]}
                outside: {discriminator: &kind {propertyName: kind, mapping: {refund: Refund, charge: Charge}}, allOf: [{$ref: "#/components/schemas/Plain"}]}
                apart:
                  allOf:
                    - {required: [kind], properties: {kind: {type: string}}, discriminator: *kind}
                    - &plain {oneOf: [{$ref: "#/components/schemas/Refund"}, {$ref: "#/components/schemas/Charge"}]}
                inherited: {allOf: [{$ref: "#/components/schemas/Kind"}, *plain]}
                alone: {allOf: [*action], description: wrapped}
      responses: {"204": {description: done}}
  /search:
    post:
      operationId: search
      parameters:
        - {name: any, in: query, schema: {allOf: [{$ref: "#/components/schemas/Any"}], description: wrapped}}
        - {name: either, in: query, required: true, schema: {allOf: [{$ref: "#/components/schemas/Either"}]}}
        - {name: twice, in: query, schema: {$ref: "#/components/schemas/Wrapped"}}
        - {name: both, in: query, schema: {allOf: [{$ref: "#/components/schemas/Any"}, {$ref: "#/components/schemas/Either"}]}}
        - {name: list, in: query, schema: {type: array, items: {allOf: [{$ref: "#/components/schemas/Any"}]}}}
        - {name: at, in: query, schema: {type: array, prefixItems: [{type: number}, {type: number}], minItems: 2, maxItems: 2}}
        - {name: span, in: query, explode: false, schema: {$ref: "#/components/schemas/Pair"}}
        - {name: Range-Of, in: header, schema: {anyOf: [{$ref: "#/components/schemas/Pair"}, {type: "null"}]}}
      responses: {"200": {description: found, content: {application/json: {schema: {}}}}}
  /forms:
    post:
      operationId: submit
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: {"200": {description: echoed, content: {application/json: {schema: {}}}}}
  /raw:
    post:
      operationId: upload
      requestBody: {required: true, content: {application/json: {schema: {type: string, format: binary}}}}
      responses: {"200": {description: echoed, content: {application/json: {}}}}
  /export:
    post:
      operationId: export
      responses:
        "200": {description: file, content: {text/csv: {}, application/pdf: {}, application/json: {schema: {$ref: "#/components/schemas/Note"}}}}
        "204": {description: nothing}
  /entities:
    post:
      operationId: entities
      responses:
        "200":
          description: found
          content:
            application/json:
              schema:
                properties:
                  list: {type: array, items: {$ref: "#/components/schemas/Entity"}}
                  tagged: {$ref: "#/components/schemas/Tagged"}
                  event: {$ref: "#/components/schemas/Event"}
                  nested:
                    anyOf:
                      - {type: array, items: {$ref: "#/components/schemas/Stored"}}
                      - {type: array, items: {$ref: "#/components/schemas/Note"}}
                      - {$ref: "#/components/schemas/Link"}
                      - {type: object, additionalProperties: {type: string}}
                      - {required: [job, result], properties: {job: {type: integer}, result: {readOnly: true}}}
                  inline: {oneOf: [{$ref: "#/components/schemas/Stored"}, {$ref: "#/components/schemas/Note"}]}
components:
  requestBodies:
    Form:
      required: true
      content:
        application/x-www-form-urlencoded; charset=ISO-8859-1:
          schema: {required: [amount], properties: {amount: {type: integer, minimum: 1}, name: {type: string}}}
  schemas:
    Action: *action
    Plain: *plain
    Kind: {required: [kind], properties: {kind: {type: string}}, discriminator: *kind}
    ID: {type: string, readOnly: true}
    Refund: {required: [kind], properties: {kind: {type: string}, amount: {type: integer, maximum: 100}}}
    Charge: {required: [kind], properties: {kind: {type: string}, amount: {type: integer}}}
    Any: {description: anything}
    Either: {type: [string, integer]}
    Wrapped: {allOf: [{$ref: "#/components/schemas/Any"}]}
    Pair: {type: array, prefixItems: [{type: string}, {type: integer}]}
    Conflict:
      required: [id, history]
      properties: {id: {allOf: [{$ref: "#/components/schemas/ID"}], description: wrapped}, history: {type: array, items: {type: string}, readOnly: true}, about: {$ref: "#/components/schemas/Entity"}}
    Link:
      required: [history, paidAt]
      properties: &unset
        history: {type: array, items: {type: string}, readOnly: true}
        paidAt: {type: [string, "null"], readOnly: true}
    Note: {required: [text], properties: {text: {type: string}}}
    Stored: {required: [id, text], properties: {id: {type: string, readOnly: true}, text: {type: string}, size: {type: integer}}}
    Folder: {required: [children], properties: {children: {type: array, items: {$ref: "#/components/schemas/Entity"}}}}
    Entity: {oneOf: [{$ref: "#/components/schemas/Link"}, {$ref: "#/components/schemas/Stored"}, {$ref: "#/components/schemas/Note"}, {$ref: "#/components/schemas/Folder"}]}
    Base: {required: [kind], properties: {kind: {type: string}}, discriminator: {propertyName: kind}}
    Tagged: {$ref: "#/components/schemas/Base"}
    Archive: {allOf: [{$ref: "#/components/schemas/Base"}, {$ref: "#/components/schemas/Link"}]}
    Event:
      required: [history, paidAt]
      properties: *unset
      oneOf: [{$ref: "#/components/schemas/Note"}, {$ref: "#/components/schemas/Folder"}]
