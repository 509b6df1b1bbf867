overlay: 1.0.0
info: {title: Our endpoints, version: "1"}
actions:
  - target: $.paths
    update:
      /v1/{prefix}/namespaces/{namespace}/tables/{table}/compact:
        parameters:
          - $ref: "#/components/parameters/prefix"
          - $ref: "#/components/parameters/namespace"
          - $ref: "#/components/parameters/table"
        post:
          operationId: compactTable
          parameters:
            - $ref: "#/components/parameters/idempotency-key"
          responses:
            "204": {description: The compaction has started.}
