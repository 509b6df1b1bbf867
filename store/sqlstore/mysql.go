package sqlstore

import (
	"context"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"

	"github.com/onceberg/onceberg/internal/database/dsntext"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// minPacket is the max_allowed_packet needed for the largest response allowed by default: 16 MiB
// encoded as hexadecimal, plus the rest of the statement.
const minPacket = 34 << 20

func openMySQL(ctx context.Context, dsn string, options Options) (*bun.DB, error) {
	config, err := mysqlConfig(dsn)
	if err != nil {
		return nil, err
	}
	if options.User != "" {
		config.User = options.User
	}
	if options.Password != "" {
		config.Passwd = options.Password
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, dsnSyntaxError("MySQL")
	}
	// The server's wait_timeout applies to every idle connection, so have the pool close them
	// first.
	idleTime := options.frozenSessionTimeout() * 2 / 3
	sqldb := openPool(sqldialect.MySQL, mysqlConnector{connector, config, options}, options.MaxPoolSize, idleTime, sqlpool.Extras{})
	if err := sqldb.PingContext(ctx); err != nil { // fail before the dialect queries the version
		sqldb.Close()
		return nil, err
	}
	db := bun.NewDB(sqldb, mysqldialect.New())
	var packet int64
	if err := db.QueryRowContext(ctx, "SELECT @@max_allowed_packet").Scan(&packet); err != nil {
		db.Close()
		return nil, err
	}
	if packet < minPacket {
		options.Logger.WarnContext(ctx, "the database's max_allowed_packet is too small to store the largest responses; increase it",
			"bytes", packet, "required", minPacket)
	}
	return db, nil
}

// mysqlConfig parses a DSN in URL or driver form and applies the defaults.
func mysqlConfig(dsn string) (*mysql.Config, error) {
	var config *mysql.Config
	var err error
	if strings.HasPrefix(dsn, "mysql://") || strings.HasPrefix(dsn, "mariadb://") {
		config, err = parseMySQLURL(dsn)
	} else {
		config, err = mysql.ParseDSN(dsn)
	}
	if err != nil {
		return nil, dsnSyntaxError("MySQL")
	}
	if err := adaptMySQLParameters(config); err != nil {
		if dsntext.IsAmbiguous(dsn) { // the parameter name could be part of the password
			return nil, dsnSyntaxError("MySQL")
		}
		return nil, err
	}
	for timeout, value := range map[*time.Duration]time.Duration{
		&config.Timeout: dialTimeout, &config.ReadTimeout: readTimeout, &config.WriteTimeout: writeTimeout,
	} {
		if *timeout == 0 {
			*timeout = value
		}
	}
	config.ParseTime = true
	config.ClientFoundRows = true
	config.RejectReadOnly = true       // reconnect after a failover
	config.Logger = &mysql.NopLogger{} // it only logs errors that are also returned
	if config.Params == nil {
		config.Params = map[string]string{}
	}
	setDefaultParam(config, "sql_mode", "'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'")
	return config, nil
}

func setDefaultParam(config *mysql.Config, name, value string) {
	if _, ok := config.Params[name]; !ok {
		config.Params[name] = value
	}
}

// parseMySQLURL parses a mysql:// or mariadb:// URL. The user and password can contain any
// character, so they bypass the driver's parser.
func parseMySQLURL(dsn string) (*mysql.Config, error) {
	u, err := url.Parse(dsn)
	if err != nil {
		return nil, err
	}
	port := u.Port()
	if port == "" {
		port = "3306"
	}
	// The driver takes whatever follows the last slash as the database name.
	query := strings.ReplaceAll(u.RawQuery, "/", "%2F")
	config, err := mysql.ParseDSN("tcp(" + net.JoinHostPort(u.Hostname(), port) + ")/" +
		url.PathEscape(strings.TrimPrefix(u.Path, "/")) + "?" + query)
	if err != nil {
		return nil, err
	}
	config.User = u.User.Username()
	config.Passwd, _ = u.User.Password()
	return config, nil
}
