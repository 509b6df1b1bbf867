package sqlstore

// Internal functions for tests.
var (
	SQLiteName  = sqliteURI
	MySQLConfig = mysqlConfig
)
