package sqldialect

// HarmfulMySQLModes are the values of sql_mode that change the meaning of the store's statements: of
// backslashes and empty strings in bun's literals, and of the order of assignments.
var HarmfulMySQLModes = []string{"NO_BACKSLASH_ESCAPES", "EMPTY_STRING_IS_NULL", "SIMULTANEOUS_ASSIGNMENT", "ORACLE"}

// LosslessMySQLCharsets return any text as it was written. A connection keeps latin1, because utf8mb4
// would read the text of earlier connections differently.
var LosslessMySQLCharsets = []string{"utf8mb4", "latin1", "binary"}
