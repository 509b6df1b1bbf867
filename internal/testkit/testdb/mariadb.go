package testdb

import "context"

var mariadb = withMySQLProtocol(kind{
	name:  "MariaDB",
	setup: "apt-get install mariadb-server",
	users: []string{"mysql", "nobody"},
	binaries: map[string][]string{
		"mariadb-install-db": {"/usr/bin/mariadb-install-db", "/usr/local/mysql/scripts/mariadb-install-db"},
		"mariadbd":           {"/usr/sbin/mariadbd", "/usr/libexec/mariadbd", "/usr/local/mysql/bin/mariadbd"},
	},
	install: installMariaDB,
	command: mariaDBCommand,
})

func installMariaDB(ctx context.Context, s *Server) error {
	return s.run(ctx, "mariadb-install-db", "--no-defaults", "--datadir="+s.dataDir(),
		"--auth-root-authentication-method=normal", "--skip-test-db", "--innodb-log-file-size=48M")
}

func mariaDBCommand(s *Server) (binary string, args []string) {
	return "mariadbd", append(commonMySQLFlags(s), "--innodb-log-file-size=48M")
}
