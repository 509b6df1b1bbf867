package testdb

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/go-sql-driver/mysql"
)

var mariadb = &kind{
	name:     "MariaDB",
	packages: "mariadb-server",
	variable: "ONCEBERG_TEST_MYSQL",
	users:    []string{"mysql", "nobody"},
	stop:     syscall.SIGTERM,
	abort:    syscall.SIGKILL,
	programs: map[string][]string{
		"mariadb-install-db": {"/usr/bin/mariadb-install-db", "/usr/local/mysql/scripts/mariadb-install-db"},
		"mariadbd":           {"/usr/sbin/mariadbd", "/usr/libexec/mariadbd", "/usr/local/mysql/bin/mariadbd"},
	},
	configure: configureMariaDB,
	install:   installMariaDB,
	command:   mariaDBCommand,
	dsn: func(addr, database string) string {
		return userName + ":" + password + "@tcp(" + addr + ")/" + database
	},
	setDatabase: func(dsn, database string) (string, error) {
		config, err := mysql.ParseDSN(dsn)
		if err != nil {
			return "", errors.New("not a DSN of go-sql-driver/mysql")
		}
		config.DBName = database
		return config.FormatDSN(), nil
	},
	setAddr: func(dsn, addr string) (string, string, error) {
		config, err := mysql.ParseDSN(dsn)
		if err != nil {
			return "", "", err
		}
		old := config.Addr
		config.Addr = addr
		return config.FormatDSN(), old, nil
	},
	open:   func(dsn string) (*sql.DB, error) { return sql.Open("mysql", dsn) },
	create: func(_ *Server, name string) string { return "CREATE DATABASE " + name },
	drop:   "DROP DATABASE IF EXISTS %s",
}

// createUserSQL runs at each start. It names the host, because otherwise an anonymous user of the
// installation would have priority.
const createUserSQL = `CREATE USER IF NOT EXISTS '` + userName + `'@'127.0.0.1' IDENTIFIED BY '` + password + `';
GRANT ALL ON *.* TO '` + userName + `'@'127.0.0.1' WITH GRANT OPTION;
`

func configureMariaDB(s *Server) error {
	file := filepath.Join(s.folder, "user.sql")
	if err := os.WriteFile(file, []byte(createUserSQL), 0o600); err != nil {
		return err
	}
	return s.chown(file)
}

func installMariaDB(ctx context.Context, s *Server) error {
	return s.run(ctx, "mariadb-install-db", "--no-defaults", "--datadir="+s.dataFolder(),
		"--auth-root-authentication-method=normal", "--skip-test-db", "--innodb-log-file-size=48M")
}

func mariaDBCommand(s *Server) (program string, args []string) {
	_, port, _ := net.SplitHostPort(s.addr)
	args = []string{
		"--no-defaults", "--datadir=" + s.dataFolder(), "--bind-address=127.0.0.1", "--port=" + port,
		"--socket=" + filepath.Join(s.folder, "socket"), "--pid-file=" + filepath.Join(s.folder, "pid"),
		"--init-file=" + filepath.Join(s.folder, "user.sql"), "--tmpdir=" + s.folder,
		"--skip-name-resolve", "--skip-log-bin", "--max-connections=1000", "--innodb-log-file-size=48M",
		// The statement for a response of 16 MiB has twice that size.
		"--max-allowed-packet=64M",
	}
	if !s.durable { // committed data survives the end of the process, but not a power failure
		args = append(args, "--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=0")
	}
	return "mariadbd", args
}
