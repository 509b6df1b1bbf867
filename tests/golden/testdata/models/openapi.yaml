openapi: 3.1.0
info: {title: Desk, version: "1"}
paths:
  /loans:
    post:
      operationId: lend
      parameters:
        - {name: Idempotency-Key, in: header, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, default: 20}}
        - {name: sort, in: query, schema: {type: string, enum: [asc, desc], default: asc}}
        - {name: tags, in: query, schema: {type: array, items: {type: string}, default: [a, b]}}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Loan"}}}}
      responses: {"200": {description: done, content: {application/json: {schema: {$ref: "#/components/schemas/Loan"}}}}}
components:
  schemas:
    Loan:
      properties:
        items: {$ref: "#/components/schemas/Items"}
        form: {$ref: "#/components/schemas/Form"}
        contact: {$ref: "#/components/schemas/Contact"}
        code: {$ref: "#/components/schemas/Code"}
        pet: {$ref: "#/components/schemas/Pet"}
        event: {$ref: "#/components/schemas/Event"}
        named: {$ref: "#/components/schemas/Named"}
        receipt: {$ref: "#/components/schemas/Receipt"}
        notice: {$ref: "#/components/schemas/Notice"}
        shelf: {$ref: "#/components/schemas/Shelf"}
        slip: {$ref: "#/components/schemas/Slip"}
        options: {$ref: "#/components/schemas/Options"}
        readers: {type: array, items: {$ref: "#/components/schemas/Reader"}}
        logins: {additionalProperties: {oneOf: [{$ref: "#/components/schemas/Reader"}, {$ref: "#/components/schemas/Board"}]}}
        shelf-ids: {type: array, items: {type: integer}}
        grade: {enum: [A+, A, A-, IN_REPAIR, "", "<=", 図書]}
        level: {type: integer, enum: [-1, 9007199254740993]}
        ratio: {type: number, enum: [1.5, 15]}
        state: {oneOf: [{const: open}, {const: closed}]}
        fee: {oneOf: [{type: integer}, {required: [cents], properties: {cents: {type: integer}}}, {required: [days], properties: {days: {type: integer}}}]}
    Items: {oneOf: [{$ref: "#/components/schemas/Books"}, {$ref: "#/components/schemas/Films"}]}
    Books: {type: array, items: {required: [isbn], properties: {isbn: {type: string}}}}
    Films: {type: array, items: {required: [reel], properties: {reel: {type: string}}}}
    Form: {oneOf: [{$ref: "#/components/schemas/Old"}, {$ref: "#/components/schemas/New"}]}
    Old: {required: [version], properties: {version: {type: integer, const: 1}, days: {type: integer}}}
    New: {required: [version], properties: {version: {type: integer, const: 2}, until: {type: string}}}
    Contact: {anyOf: [{$ref: "#/components/schemas/Mail"}, {$ref: "#/components/schemas/Phone"}]}
    Mail: {properties: {name: {type: string}, address: {type: string}}}
    Phone: {properties: {name: {type: string}, number: {type: string}}}
    Code: {oneOf: [{$ref: "#/components/schemas/Short"}, {$ref: "#/components/schemas/Text"}]}
    Short: {type: string, maxLength: 2}
    Text: {type: string}
    Pet:
      oneOf: [{$ref: "#/components/schemas/Cat"}, {$ref: "#/components/schemas/Dog"}, {$ref: "#/components/schemas/Fish"}, {$ref: "#/components/schemas/Bird"}]
      discriminator: {propertyName: kind, mapping: {puppy: Dog, dog: Dog, cat: Cat}}
    Cat: {properties: {kind: {type: string}, chip: {type: integer}}}
    Dog: {required: [kind], properties: {kind: {type: string}}}
    Fish: {required: [kind], properties: {kind: {const: fish}}}
    Bird: {properties: {song: {type: string}}}
    Event: {oneOf: [{$ref: "#/components/schemas/Lost"}, {$ref: "#/components/schemas/Lent"}]}
    BaseEvent: {required: [what], properties: {what: {type: string}}, discriminator: {propertyName: what, mapping: {lent: Lent}}}
    Lent: {allOf: [{$ref: "#/components/schemas/BaseEvent"}], properties: {day: {type: integer}}}
    Lost: {allOf: [{$ref: "#/components/schemas/BaseEvent"}], properties: {day: {type: integer}}}
    Named: {properties: {name: {type: string}}, anyOf: [{$ref: "#/components/schemas/Mail"}, {$ref: "#/components/schemas/Phone"}]}
    Receipt:
      required: [type, version, final, unit, part]
      properties:
        type: {const: 'a "`receipt`"'}
        version: {const: 3}
        final: {enum: [true]}
        unit: {$ref: "#/components/schemas/Text", const: day}
        part: {required: [type], properties: {type: {const: part}}}
    Options:
      properties:
        exact: {type: boolean, default: true}
        label: {$ref: "#/components/schemas/Text", default: none}
        sizes: {type: array, items: {type: integer}, default: [1, 2]}
        rate: {type: number, default: 0.5}
        wrong: {type: integer, default: many}
    Reader: {required: [card], properties: {card: {type: string}, pin: {type: string, writeOnly: true}, parent: {$ref: "#/components/schemas/Reader"}}}
    Board: {required: [wall], properties: {wall: {type: string}, pin: {type: string}}}
    Due: {required: [days], properties: {days: {type: [integer, "null"]}}}
    Notice:
      allOf: [{$ref: "#/components/schemas/Due"}]
      required: [all, by, either, inline]
      properties:
        all: {type: array, items: {type: [string, "null"]}}
        by: {type: object, additionalProperties: {$ref: "#/components/schemas/Due"}}
        either: {$ref: "#/components/schemas/Either"}
        inline: {type: [object, "null"], required: [name], properties: {name: {type: string}}}
      additionalProperties: {type: [integer, "null"]}
    Either: {oneOf: [{$ref: "#/components/schemas/Due"}, {$ref: "#/components/schemas/Shelf"}]}
    Shelf:
      required: [id, keeper, labels, titles]
      properties:
        id: {type: integer, readOnly: true}
        keeper: {type: [string, "null"], readOnly: true}
        labels: {type: object, additionalProperties: {type: string}, readOnly: true}
        titles: {allOf: [{$ref: "#/components/schemas/Books"}], readOnly: true}
        spare: {type: [string, "null"], readOnly: true}
    Slip:
      required: [copies, days, marks, name, rate]
      properties: {copies: {type: integer}, days: {type: [integer, "null"]}, marks: {type: array, items: {type: string}}, name: {type: string}, rate: {type: number}}
      anyOf: [{$ref: "#/components/schemas/FullSlip"}, {$ref: "#/components/schemas/Board"}]
    FullSlip:
      required: [copies, days, marks, name, rate]
      properties: {copies: {type: integer}, days: {type: [integer, "null"]}, marks: {type: array, items: {type: string}}, name: {type: string}, rate: {type: number}}
