# One-line summaries for the generated doc comments, in our own words.
# Each text completes a sentence that begins with the name:
# "createNamespace creates a namespace, with optional properties."
#
# Every operation has a summary, and so does every parameter except the key. A schema needs a summary only if its name and its
# fields do not explain it.

operations:
  # Configuration and tokens
  getConfig: returns client settings and the list of supported endpoints.
  getToken: exchanges credentials or a token for an access token; new servers use an identity provider instead.

  # Namespaces
  listNamespaces: lists top-level namespaces or a parent's direct children, with pagination.
  createNamespace: creates a namespace, with optional properties.
  loadNamespaceMetadata: returns a namespace's properties.
  namespaceExists: checks whether a namespace exists; only the response status matters.
  dropNamespace: deletes an empty namespace.
  updateProperties: sets and deletes namespace properties in one step.

  # Tables
  listTables: lists the tables in a namespace, with pagination.
  createTable: creates a table, or stages a table that a later commit creates.
  registerTable: adds an existing table to the catalog from its metadata file.
  loadTable: returns a table's metadata and the settings needed to read its files.
  updateTable: commits changes to a table if all of the request's requirements are met.
  dropTable: removes a table, and deletes its files if the client requests it.
  tableExists: checks whether a table exists; only the response status matters.
  unregisterTable: removes a table and keeps its files.
  renameTable: renames a table, optionally moving it to another namespace.
  reportMetrics: receives scan or commit metrics from a client.
  commitTransaction: commits changes to several tables atomically.
  loadCredentials: returns storage credentials for a table's files.
  signRequest: signs a client's request to object storage.

  # Scan planning
  planTableScan: plans a scan on the server and returns the plan, or an ID for fetching it later.
  fetchPlanningResult: returns the status of a plan, and its tasks when it is finished.
  cancelPlanning: cancels a plan, so that the server can release its resources.
  fetchScanTasks: returns the file scan tasks of a plan task.

  # Functions
  listFunctions: lists the functions in a namespace, with pagination.
  loadFunction: returns a function with all its overloads.

  # Views
  listViews: lists the views in a namespace, with pagination.
  createView: creates a view with its first version and schema.
  registerView: adds an existing view to the catalog from its metadata file.
  loadView: returns a view's metadata and the settings needed to use it.
  replaceView: commits changes to a view if all of the request's requirements are met.
  dropView: removes a view.
  viewExists: checks whether a view exists; only the response status matters.
  renameView: renames a view, optionally moving it to another namespace.

parameters:
  warehouse: names the warehouse that the client wants to use.
  prefix: selects a catalog on a server that has several; it is empty if the path has no prefix.
  namespace: contains the namespace's levels, separated by the byte 0x1F.
  parent: names the namespace whose children the client wants; it is nil for the top level.
  table: names the table within its namespace.
  view: names the view within its namespace.
  function: names the function within its namespace.
  pageToken: is empty for the first page and the previous next-page-token after that; if it is nil, return all entries.
  pageSize: limits the number of entries per page; it applies only with a pageToken.
  purgeRequested: is true if the client also wants the table's files to be deleted.
  snapshots: selects all snapshots of the table (the default), or only those of its branches and tags.
  referenced-by: lists the views through which the client reached this object, outermost first.
  If-None-Match: holds the ETag of the client's cached version; runtime.NotModified compares it.
  X-Iceberg-Access-Delegation: lists the file access mechanisms that the client supports; the server may ignore them.
  plan-id: identifies a plan started by planTableScan.
  planId: identifies the plan whose files the client wants to read.

schemas:
  # Shared by many operations
  CatalogConfig: contains client settings and the list of supported endpoints.
  IcebergErrorResponse: is the body of every error response.
  ErrorModel: contains an error's message, type and status.
  Namespace: 'is the name of a namespace: a list of levels, outermost first.'
  TableIdentifier: identifies a table or view by its namespace and name.
  CatalogObjectIdentifier: identifies an object in the catalog by a list of levels, outermost first.
  PageToken: marks the position of the next page of a list; only the server interprets it.
  StorageCredential: contains the settings for accessing files under a location prefix.

  # Namespaces
  CreateNamespaceRequest: contains the name and properties of a new namespace.
  CreateNamespaceResponse: describes the new namespace.
  GetNamespaceResponse: contains the properties of a namespace.
  ListNamespacesResponse: is a page of namespaces.
  UpdateNamespacePropertiesRequest: contains the properties to set and the keys to delete.
  UpdateNamespacePropertiesResponse: lists the keys that were set, deleted or not found.

  # Tables
  ListTablesResponse: is a page of table or view names.
  CreateTableRequest: describes a new table.
  RegisterTableRequest: contains the name of a table and the location of its metadata file.
  RenameTableRequest: contains the old and new names of a table or view.
  LoadTableResult: contains a table's metadata, the path of its metadata file, and the settings to read its data.
  ReadRestrictions: contains the row filter and column masks for one caller; clients that don't know it read everything.
  Action: masks one column in ReadRestrictions.
  Labels: describes a table or view and its fields, for example by owner or classification.
  LoadCredentialsResponse: contains new credentials for a table's files.
  UnregisterTableResult: contains the last metadata of a removed table.
  CommitTableRequest: contains changes to a table, and the requirements for them.
  CommitTableResponse: contains a table's metadata after a commit.
  CommitTransactionRequest: contains changes to several tables that are committed together.
  TableMetadata: is the complete state of a table, as in its metadata file.
  Snapshot: is the state of a table's data after an operation.
  SnapshotReference: is a branch or tag, with the retention rules for its snapshots.
  Schema: contains the columns of a table and the IDs of those that identify a row.
  StructType: is a list of fields with names and types.
  StructField: is a column or a nested field, with an ID that never changes.
  PartitionSpec: defines how a table divides its rows into partitions.
  SortOrder: defines the order of rows within data files.
  StatisticsFile: refers to a file with column statistics of a snapshot.
  TableUpdate: is a change to a table's metadata.
  TableRequirement: is a condition that a table must meet before a commit.
  AssertCreate: requires that no table has this name.
  AssertTableUUID: requires that the table has this UUID.
  AssertRefSnapshotId: requires that a branch or tag refers to this snapshot, or does not exist if the ID is null.
  AddSnapshotUpdate: adds a snapshot to a table, but does not make it current.
  SetSnapshotRefUpdate: creates a branch or tag, or moves it to another snapshot.
  SetPropertiesUpdate: sets properties of a table or view.
  RemovePropertiesUpdate: deletes properties of a table or view.
  ReportMetricsRequest: contains a scan report or a commit report.

  # Scan planning
  PlanTableScanRequest: defines a scan's snapshots, columns and filter.
  PlanTableScanResult: is a finished plan, the ID of an unfinished plan, or an error.
  FetchPlanningResult: contains the status of a plan, and its tasks when it is finished.
  FetchScanTasksResult: contains the scan tasks of a plan task.
  FieldStatistics: contains the statistics of one column in a file.
  FileScanTask: is a data file to read, with its delete files and residual filter.

  # Views
  CreateViewRequest: describes a new view.
  RegisterViewRequest: contains the name of a view and the location of its metadata file.
  CommitViewRequest: contains changes to a view, and the requirements for them.
  LoadViewResult: contains a view's metadata, the path of its metadata file, and the settings to use the view.
  ViewMetadata: is the complete state of a view, as in its metadata file.
  ViewVersion: is one version of a view's definition.
  ViewUpdate: is a change to a view's metadata.
  ViewRequirement: is a condition that a view must meet before a commit.
  AssertViewUUID: requires that the view has this UUID.
