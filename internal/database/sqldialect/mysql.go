package sqldialect

// HarmfulMySQLModes lists the sql_mode flags that would change the meaning of the store's
// statements, by altering how backslashes and empty strings in bun's literals are read, or the
// order in which assignments are evaluated.
var HarmfulMySQLModes = []string{"NO_BACKSLASH_ESCAPES", "EMPTY_STRING_IS_NULL", "SIMULTANEOUS_ASSIGNMENT", "ORACLE"}

// LosslessMySQLCharsets lists the connection character sets that round-trip any text. A latin1
// connection is left as it is, because utf8mb4 would misread text written by earlier connections.
var LosslessMySQLCharsets = []string{"utf8mb4", "latin1", "binary"}
