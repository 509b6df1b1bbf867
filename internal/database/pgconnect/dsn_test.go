//go:debug x509usefallbackroots=1

package pgconnect_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"database/sql"
	"encoding/pem"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestMain(m *testing.M) {
	x509.SetFallbackRoots(x509.NewCertPool()) // replaces the system's roots and its verifier
	os.Exit(testdb.Main(m).Run())
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func onBothDrivers(t *testing.T, test func(t *testing.T, options pgconnect.Options)) {
	for name, isPgx := range map[string]bool{"pgdriver": false, "pgx": true} {
		t.Run(name, func(t *testing.T) {
			test(t, pgconnect.Options{
				Pgx: isPgx, DialTimeout: time.Minute, ReadTimeout: time.Minute,
				Limits: map[string]time.Duration{"statement_timeout": 30 * time.Second, "idle_in_transaction_session_timeout": time.Hour},
			})
		})
	}
}

func open(t *testing.T, dsn string, options pgconnect.Options) *sql.DB {
	db := sql.OpenDB(must(pgconnect.NewConnector(dsn, options)))
	t.Cleanup(func() { db.Close() })
	return db
}

// evaluate returns the value of an SQL expression, or the text of the error.
func evaluate(db *sql.DB, expression string, args ...any) (value string) {
	if err := db.QueryRow("SELECT "+expression, args...).Scan(&value); err != nil {
		return "error: " + err.Error()
	}
	return value
}

// dsnCase is a DSN plus an environment variable. The expression's value, or the error, must contain
// want.
type dsnCase struct{ dsn, variable, expression, want string }

func checkDSNs(t *testing.T, names *strings.Replacer, cases []dsnCase) {
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		for _, c := range cases {
			t.Run(c.dsn, func(t *testing.T) {
				if name, value, ok := strings.Cut(names.Replace(c.variable), "="); ok {
					t.Setenv(name, value)
				}
				got := evaluate(open(t, names.Replace(c.dsn), options), c.expression)
				if problem, isError := strings.CutPrefix(c.want, "error: "); got != c.want && !(isError && strings.Contains(got, problem)) {
					t.Errorf("with %q: got %s, want %s", c.variable, got, c.want)
				}
			})
		}
	})
}

func TestDSNs(t *testing.T) {
	t.Setenv("HOME", t.TempDir()) // pgx reads certificates from ~/.postgresql
	server := testdb.NewPostgres(t)
	dsn := server.Database(t)
	admin, address, dir := open(t, dsn, pgconnect.Options{}), must(url.Parse(dsn)), t.TempDir()
	must(admin.Exec(`CREATE ROLE u LOGIN PASSWORD 'p@+w'`))
	must(admin.Exec(`CREATE ROLE v LOGIN PASSWORD 'pµ²'`))
	names := strings.NewReplacer("$URL", "postgres://u:p%40+w@"+address.Host+"/postgres", "$ADDR", address.Host, "$PORT", address.Port(),
		"$SOCKETS", evaluate(admin, "current_setting('unix_socket_directories')"), "$FOLDER", dir)
	must(0, os.WriteFile(dir+"/pgpass", []byte("*:*:*:u:p@+w\n"), 0o600))
	must(0, os.WriteFile(dir+"/services", []byte("[s]\nuser=u\npassword=p@+w\ndbname=template1\n"), 0o600))
	const plain, usesTLS = "PGSSLMODE=disable", "ssl::text FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
	checkDSNs(t, names, []dsnCase{
		// as in pgdriver
		{"$URL", "", "1", "error: ?sslmode=disable"},
		{"postgres://u:p@+w@$ADDR", plain, "current_database()", "postgres"},
		{"postgres://u:p@+w@/?host=$ADDR&timeout=1m&dial_timeout=60&read_timeout=0&connect_timeout=50s", plain, "1", "1"},
		{"postgres://u:p@+w@/?host=$SOCKETS/.s.PGSQL.$PORT", "", "1", "1"},
		{"$URL?application_name=a+b&search_path=Ice", plain, "current_setting('application_name') || current_setting('search_path')", `a b"Ice"`},
		{"$URL?sslmode=disable&sslrootcert=$FOLDER/none", "", "current_setting('statement_timeout')", "30s"},
		{"$URL?statement_timeout=7000&my.note=it's%5C", plain, "current_setting('statement_timeout') || current_setting('my.note')", `7sit's\`},
		// as in libpq
		{"$URL?sslmode=prefer&keepalives=1&gssencmode=disable&target_session_attrs=any", "", usesTLS, "false"},
		{"host = 127.0.0.1 port=$PORT user=u password='p\\@+w' dbname=postgres", "", "current_setting('idle_in_transaction_session_timeout')", "1h"},
		{"postgres:///?host=$SOCKETS&user=u&password=p%40+w", "PGPORT=$PORT", "current_user", "u"},
		{"postgres://u@$ADDR?sslmode=disable", "PGPASSWORD=p@+w", "1", "1"},
		{"postgres://v@$ADDR?sslmode=disable", "PGPASSWORD=pµ²", "1", "1"},
		{"postgres://u@$ADDR?sslmode=disable", "PGPASSFILE=$FOLDER/pgpass", "1", "1"},
		{"postgres://$ADDR?service=s", "PGSERVICEFILE=$FOLDER/services", "current_database()", "template1"},
		{"$URL?options=-csearch_path%3Da,b%20-c%20statement_timeout%3D9s", plain, "current_setting('search_path') || current_setting('statement_timeout')", "a,b9s"},
		{"$URL?client_encoding=SJIS&standard_conforming_strings=off", plain, "'é\ufffd$1\\'", "é\ufffd$1\\"},
	})

	enableTLS(t, admin, dir)
	server.Stop(t)
	server.Start(t)
	checkDSNs(t, names, []dsnCase{
		{"$URL", "", usesTLS, "true"},
		{"$URL?sslmode=allow", "", usesTLS, "true"},
		{"$URL", "PGSSLMODE=verify-full", "1", "error: certificate"},
		{"$URL?sslmode=verify-full", "PGSSLROOTCERT=$FOLDER/server.crt", usesTLS, "true"},
		{"$URL?sslmode=verify-full&host=localhost&hostaddr=127.0.0.1", "PGSSLROOTCERT=$FOLDER/server.crt", "1", "error: not localhost"},
		{"$URL?sslmode=verify-ca&host=localhost&hostaddr=127.0.0.1", "PGSSLROOTCERT=$FOLDER/server.crt", usesTLS, "true"},
		{"$URL?sslmode=verify-ca&host=localhost&hostaddr=127.0.0.1", "", "1", "error: not localhost"},
		{"$URL?sslcert=$FOLDER/server.crt", "PGSSLKEY=$FOLDER/server.key", "client_dn FROM pg_stat_ssl WHERE pid = pg_backend_pid()", "/CN=test"},
		{"$URL?ssl_max_protocol_version=TLSv1.2", "", "version FROM pg_stat_ssl WHERE pid = pg_backend_pid()", "TLSv1.2"},
	})
}

// enableTLS installs a self-signed certificate for 127.0.0.1 on the server, and writes a copy to
// dir. The server also accepts it as a client certificate.
func enableTLS(t *testing.T, admin *sql.DB, dir string) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test"}, DNSNames: []string{"db.test"}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	data := evaluate(admin, "current_setting('data_directory')")
	for name, block := range map[string]*pem.Block{
		"server.crt": {Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))},
		"server.key": {Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))},
	} {
		file, text := filepath.Join(data, name), pem.EncodeToMemory(block)
		must(admin.ExecContext(t.Context(), "COPY (SELECT 1) TO $1", file)) // the server must own the key
		must(0, os.WriteFile(file, text, 0o600))
		must(0, os.Chmod(file, 0o600))
		must(0, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	must(admin.Exec("ALTER SYSTEM SET ssl = on"))
	must(admin.Exec("ALTER SYSTEM SET ssl_ca_file = 'server.crt'"))
}

// The error names the parameter, and shows no value.
func TestInvalidDSNs(t *testing.T) {
	for dsn, want := range map[string]string{
		"postgres://u:s3cret/c":                    "percent-encoded",
		"postgres://u:s3cret%zz@h/c":               "percent-encoded",
		"postgres://h?sslmode=s3cret":              "sslmode",
		"postgres://h?sslmode=require;x=s3cret":    "sslmode",
		"postgres://h?sslrootcert=/s3cret":         "sslrootcert",
		"postgres://h?connect_timeout=s3cret":      "connect_timeout",
		"postgres://h?target_session_attrs=s3cret": "target_session_attrs",
		"postgres://h?sslcrl=s3cret":               "sslcrl",
		"postgres://h?pool_mode=s3cret":            "pool_mode",
		"dbname=postgres://u:s3cret@h/c":           "dbname",
		"host=u:s3cret@h":                          "host",
		"host=h;uid=u;pwd=s3cret":                  "host",
		"host=h port=s3cret":                       "port",
		"host=h user= password=s3cret":             "user",
		"host=h password=a s3cret":                 "quotes",
		"host=h password='s3cret":                  "quotes",
	} {
		_, err := pgconnect.NewConnector(dsn, pgconnect.Options{})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("NewConnector(%q) error = %v, want one that contains %q and omits the password", dsn, err, want)
		}
	}
}

func TestUnusualValidDSNs(t *testing.T) {
	for _, dsn := range []string{
		"postgres://a,b/c", "postgres://a:5433,b/c", "postgres://[::1],b:/c", "postgres://u%40tenant:p@h/c",
		"postgres://h/c?application_name=job:1@node", "host=/cloudsql/project:region:db user=u@project.iam password=a:b@c",
	} {
		if _, err := pgconnect.NewConnector(dsn, pgconnect.Options{}); err != nil {
			t.Errorf("NewConnector(%q) failed: %v", dsn, err)
		}
	}
}
