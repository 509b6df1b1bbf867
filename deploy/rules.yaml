# Example access rules for auth.rules-file. docs/server/access.md#permissions describes the format.
# The limit is 500,000 entries; each line or comma-separated value is one.
rules:
  # A job that owns a namespace and its descendants.
  #
  # dlt needs create on the namespace itself. Trino's CREATE TABLE needs read on it, as does Flink
  # SQL, according to its source. A rule with "name" grants neither, so give such engines a
  # namespace of their own.
  - principal: spark-etl
    actions: [list, read, write, create, drop]
    namespace: sales.**

  # Readers of some tables. By default, their tokens contain {"groups": ["analysts"]}. A principal
  # named analysts is unrelated to the group.
  #
  # Under such a rule, write table names in full. USE normally needs only list, but:
  #
  #   - With Iceberg before 1.11, Spark's USE needs read on the namespace, which covers all its
  #     tables.
  #   - After USE, or with spark.sql.defaultCatalog, Spark looks for file names in the catalog
  #     first, so SELECT * FROM parquet.`/data/orders` can get a 403. Use spark.read.parquet, or run
  #     USE spark_catalog.
  #   - After USE, DuckDB's file names can also get a 403, as can its SHOW TABLES under a rule with
  #     "name".
  #
  # spark.catalog.listTables(), listDatabases() and databaseExists() need read on the tables or
  # namespaces involved. Use SHOW TABLES IN and SHOW NAMESPACES IN instead.
  - group: analysts
    actions: [read]
    namespace: sales.eu
    name: monthly_*

  # The analysts can also list every name in the catalog.
  #
  # Trino's information_schema.columns and information_schema.views fail if it can list a view but
  # not read it, as this rule allows. To see sales.eu at all, Trino needs
  # iceberg.rest-catalog.nested-namespace-enabled=true.
  - group: analysts
    actions: [list]
    namespace: "**"

  # A writer of one nested namespace.
  #
  # Keep read or write next to create. Otherwise, a retry of the commit that creates a table gets
  # "state unknown" or a success without metadata, unless its key has a stored response.
  - principal: eu-etl
    actions: [list, read, write, create]
    namespace: sales.eu

  # That writer needs this rule only to create a table that is named like a metadata table, such as
  # sales.eu.history. The rule also covers any table or view named sales.eu.
  - principal: eu-etl
    actions: [read]
    namespace: sales
    name: eu
