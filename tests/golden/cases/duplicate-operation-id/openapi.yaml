openapi: 3.1.0
info: {title: T, version: "1"}
paths:
  /a:
    get: {operationId: a, responses: {"200": {description: ok}}}
    put: {operationId: a, responses: {"200": {description: ok}}}
