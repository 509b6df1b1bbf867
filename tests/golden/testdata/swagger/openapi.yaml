swagger: "2.0"
info: {title: What go-swagger's clients send, version: "1"}
paths:
  /lists/{ids}:
    post:
      operationId: list
      parameters:
        - {name: Idempotency-Key, in: header, type: string}
        - {name: ids, in: path, required: true, type: array, items: {type: string}}
        - {name: tags, in: query, type: array, items: {type: string, pattern: '^.*$'}, maxItems: 3}
        - {name: sort, in: query, type: array, items: {$ref: "#/definitions/Sort"}}
        - {name: points, in: query, type: array, items: {type: string, pattern: '^\d+,\d+$'}}
        - {name: links, in: query, type: array, items: {type: string, format: uri}}
        - {name: each, in: query, type: array, items: {type: string}, collectionFormat: multi}
        - {name: wait, in: query, type: string, format: duration}
      responses: {"200": {description: The lists, schema: {type: string}}}
  /forms:
    post:
      operationId: form
      consumes: [application/x-www-form-urlencoded]
      parameters:
        - {name: note, in: formData, type: string}
        - {name: tags, in: formData, type: array, items: {type: string}}
        - {name: sort, in: formData, type: array, items: {$ref: "#/definitions/Sort"}}
        - {name: ids, in: formData, type: array, items: {type: integer}, minItems: 2, uniqueItems: true, allowEmptyValue: true}
        - {name: words, in: formData, type: array, items: {type: string}, collectionFormat: ssv, minItems: 1}
        - {name: columns, in: formData, type: array, items: {type: integer}, collectionFormat: tsv}
        - {name: flags, in: formData, type: array, items: {type: boolean}, collectionFormat: pipes}
        - {name: each, in: formData, type: array, items: {type: string}, collectionFormat: multi}
      responses: {"200": {description: The form, schema: {}}}
  /payments:
    post:
      operationId: pay
      parameters: [{name: body, in: body, required: true, schema: {$ref: "#/definitions/Payment"}}]
      responses: {"200": {description: The variant, schema: {$ref: "#/definitions/Payment"}}}
definitions:
  Sort: {type: string, enum: [id, name, asc, "name,asc"]}
  Payment: {type: object, discriminator: kind, required: [kind], properties: {kind: {type: string}}}
  CardPayment: {x-class: card, allOf: [$ref: "#/definitions/Payment", {properties: {number: {type: string}}}]}
