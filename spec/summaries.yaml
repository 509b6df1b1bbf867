# One-line summaries for the doc comments of the generated code, in our own words.
# Each text completes a sentence that begins with the name:
# "createNamespace creates a namespace, with optional properties."
#
# Every operation has a summary, and so has every parameter except the key. A schema needs a summary only if its name and its
# fields do not explain it.

operations:
  # Configuration and tokens
  getConfig: returns settings for clients and the list of supported endpoints.
  getToken: exchanges credentials or a token for an access token; new servers use an identity provider instead.

  # Namespaces
  listNamespaces: lists the namespaces at the top level or directly below a parent, page by page.
  createNamespace: creates a namespace, with optional properties.
  loadNamespaceMetadata: returns a namespace's properties.
  namespaceExists: checks whether a namespace exists; only the status of the response matters.
  dropNamespace: deletes an empty namespace.
  updateProperties: sets and deletes properties of a namespace in one step.

  # Tables
  listTables: lists the tables of a namespace, page by page.
  createTable: creates a table, or stages a table that a later commit creates.
  registerTable: adds an existing table to the catalog, by its metadata file.
  loadTable: returns the metadata of a table, and the settings to read its files.
  updateTable: commits changes to a table if all requirements of the request are met.
  dropTable: removes a table, and deletes its files if the client requests it.
  tableExists: checks whether a table exists; only the status of the response matters.
  unregisterTable: removes a table and keeps its files.
  renameTable: changes the name of a table, and its namespace if necessary.
  reportMetrics: receives measurements of a scan or a commit from a client.
  commitTransaction: 'commits changes to several tables: either all or none of them.'
  loadCredentials: returns storage credentials for a table's files.
  signRequest: signs a client's request to object storage.

  # Scan planning
  planTableScan: plans a scan on the server; the response has the plan, or an id to fetch it later.
  fetchPlanningResult: returns the status of a plan, and its tasks when it is finished.
  cancelPlanning: cancels a plan, so that the server can release its resources.
  fetchScanTasks: returns the file scan tasks of a plan task.

  # Functions
  listFunctions: lists the functions of a namespace, page by page.
  loadFunction: returns a function with all its overloads.

  # Views
  listViews: lists the views of a namespace, page by page.
  createView: creates a view with its first version and schema.
  registerView: adds an existing view to the catalog, by its metadata file.
  loadView: returns the metadata of a view, and the settings to use it.
  replaceView: commits changes to a view if all requirements of the request are met.
  dropView: removes a view.
  viewExists: checks whether a view exists; only the status of the response matters.
  renameView: changes the name of a view, and its namespace if necessary.

parameters:
  warehouse: names the warehouse that the client wants to use.
  prefix: selects a catalog on a server that has several; it is empty if the path has no prefix.
  namespace: contains the levels of the namespace, with the byte 0x1F between them.
  parent: names the namespace whose children the client wants; it is nil for the top level.
  table: names the table within its namespace.
  view: names the view within its namespace.
  function: names the function within its namespace.
  pageToken: is empty for the first page, and then the last next-page-token; if it is nil, send all entries.
  pageSize: limits the entries in a page; it counts only together with a pageToken.
  purgeRequested: is true if the client also wants the table's files to be deleted.
  snapshots: selects all snapshots of the table (the default), or only those of its branches and tags.
  referenced-by: lists the views through which the client has reached this object, beginning with the outermost.
  If-None-Match: has the ETag of the version that the client knows; runtime.NotModified compares it.
  X-Iceberg-Access-Delegation: lists the ways in which the client can get access to files; the server may ignore them.
  plan-id: identifies a plan that planTableScan has started.
  planId: identifies the plan whose files the client wants to read.

schemas:
  # Shared by many operations
  CatalogConfig: contains settings for clients and the list of supported endpoints.
  IcebergErrorResponse: is the body of every error response.
  ErrorModel: contains the message, the type and the status of an error.
  Namespace: 'is the name of a namespace: a list of levels, beginning with the outermost.'
  TableIdentifier: identifies a table or a view by its namespace and name.
  CatalogObjectIdentifier: identifies an object in the catalog by a list of levels, beginning with the outermost.
  PageToken: marks the position of the next page of a list; only the server interprets it.
  StorageCredential: contains the settings for access to the files under a location prefix.

  # Namespaces
  CreateNamespaceRequest: contains the name and the properties of a new namespace.
  CreateNamespaceResponse: describes the new namespace.
  GetNamespaceResponse: contains the properties of a namespace.
  ListNamespacesResponse: is a page of namespaces.
  UpdateNamespacePropertiesRequest: contains the properties to set and the keys to delete.
  UpdateNamespacePropertiesResponse: lists the keys that were set, deleted or not found.

  # Tables
  ListTablesResponse: is a page of table or view names.
  CreateTableRequest: describes a new table.
  RegisterTableRequest: contains the name of a table and the location of its metadata file.
  RenameTableRequest: contains the old and the new name of a table or a view.
  LoadTableResult: contains a table's metadata, the path of its metadata file, and the settings to read its data.
  LoadCredentialsResponse: contains new credentials for a table's files.
  UnregisterTableResult: contains the last metadata of a removed table.
  CommitTableRequest: contains changes to a table, and the requirements for them.
  CommitTableResponse: contains a table's metadata after a commit.
  CommitTransactionRequest: contains changes to several tables that are committed together.
  TableMetadata: is the complete state of a table, as in its metadata file.
  Snapshot: is the state of a table's data after an operation.
  SnapshotReference: is a branch or a tag, with the retention rules for its snapshots.
  Schema: contains the columns of a table and the ids of those that identify a row.
  StructType: is a list of fields with names and types.
  StructField: is a column or a nested field, with an id that never changes.
  PartitionSpec: defines how a table divides its rows into partitions.
  SortOrder: defines the order of rows within data files.
  StatisticsFile: refers to a file with column statistics of a snapshot.
  TableUpdate: is a change to a table's metadata.
  TableRequirement: is a condition that a table must meet before a commit.
  AssertCreate: requires that no table has this name.
  AssertTableUUID: requires that the table has this UUID.
  AssertRefSnapshotId: requires that a branch or a tag refers to this snapshot, or does not exist if the id is null.
  AddSnapshotUpdate: adds a snapshot to a table, but does not make it current.
  SetSnapshotRefUpdate: creates a branch or a tag, or moves it to another snapshot.
  SetPropertiesUpdate: sets properties of a table or a view.
  RemovePropertiesUpdate: deletes properties of a table or a view.
  ReportMetricsRequest: contains a scan report or a commit report.

  # Scan planning
  PlanTableScanRequest: defines the snapshots, the columns and the filter of a scan.
  PlanTableScanResult: is a finished plan, the id of an unfinished plan, or an error.
  FetchPlanningResult: contains the status of a plan, and its tasks when it is finished.
  FetchScanTasksResult: contains the scan tasks of a plan task.
  FileScanTask: is a data file to read, with its delete files and the remaining filter.

  # Views
  CreateViewRequest: describes a new view.
  RegisterViewRequest: contains the name of a view and the location of its metadata file.
  CommitViewRequest: contains changes to a view, and the requirements for them.
  LoadViewResult: contains a view's metadata, the path of its metadata file, and the settings to use the view.
  ViewMetadata: is the complete state of a view, as in its metadata file.
  ViewVersion: is a version of the definition of a view.
  ViewUpdate: is a change to a view's metadata.
  ViewRequirement: is a condition that a view must meet before a commit.
  AssertViewUUID: requires that the view has this UUID.
