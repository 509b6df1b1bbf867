# Constructs of public specs, for TestConstructs.
openapi: 3.1.0
info: {title: Library, version: 1.0}
paths:
  /desks/{desk}:lend:
    post:
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Request'}}}}
      responses:
        204: {description: done}
        default: {description: failed, content: {application/json: {schema: {$ref: '#/components/schemas/Reader'}}}}
components:
  schemas:
    Request:
      properties:
        due_at: &text {type: string}
        dueAt: {type: integer}
        code: {$ref: '#/components/schemas/Text', maxLength: 2}
        reader: {$ref: '#/components/schemas/Reader', nullable: true}
        child: {$ref: '#/components/schemas/Reader', required: [age], properties: {age: {type: integer}}}
        receipt: {required: [id], properties: {id: {$ref: '#/components/schemas/Text', readOnly: true}, note: *text}}
        search: {properties: {isbn: *text}, oneOf: [{required: [isbn]}, {required: [title]}]}
        item: {$ref: '#/components/schemas/Item'}
        described: {allOf: [{$ref: '#/components/schemas/Item'}, {description: any item}]}
        renewal: {$ref: '#/components/schemas/Renewal'}
        fee: {$ref: '#/components/schemas/Fee'}
        shelf: {$ref: '#/components/schemas/Shelf'}
    Text: *text
    Reader: {properties: {name: *text}}
    Item: {required: [kind], properties: {kind: {$ref: '#/components/schemas/Text'}}, discriminator: {propertyName: kind}}
    Map: {allOf: [{$ref: '#/components/schemas/Item'}]}
    Book:
      allOf: [{$ref: '#/components/schemas/Item'}, {properties: {pages: {type: integer}}}]
      discriminator: {propertyName: kind}
    Novel: {allOf: [{$ref: '#/components/schemas/Book'}], required: [hero], properties: {hero: *text}}
    Loan:
      properties:
        action: {$ref: '#/components/schemas/Text'}
        by: {$ref: '#/components/schemas/Reader'}
        days: {type: number}
        note: *text
    Renewal:
      allOf: [{$ref: '#/components/schemas/Loan'}]
      properties:
        action: {<<: *text, const: renew}
        by: {properties: {card: {type: integer}}}
        days: {type: integer}
        note: {type: string, nullable: true}
    Fee:
      discriminator: {propertyName: unit}
      oneOf:
        - {required: [unit, cents], properties: {unit: {const: money}, cents: {type: integer}}}
        - {required: [unit, hours], properties: {unit: {const: work}, hours: {type: integer}}}
    Shelf: {properties: {below: {allOf: [{$ref: '#/components/schemas/Shelf'}], properties: {gap: {type: integer}}}}}
