package sqlstore_test

import (
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestMySQLConfig(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{
		"mysql://us%40er:p%2Fw%3A@db.example:3307/cat?readTimeout=7s",
		"mariadb://us%40er:p%2Fw%3A@db.example:3307/cat?readTimeout=7s",
		"us@er:p/w:@tcp(db.example:3307)/cat?readTimeout=7s",
	} {
		config, err := sqlstore.MySQLConfig(dsn)
		if err != nil {
			t.Fatalf("MySQLConfig(%q) failed: %v", dsn, err)
		}
		if config.User != "us@er" || config.Passwd != "p/w:" || config.Addr != "db.example:3307" || config.DBName != "cat" {
			t.Errorf("MySQLConfig(%q): user, password, address, database = %q, %q, %q, %q; want us@er, p/w:, db.example:3307, cat",
				dsn, config.User, config.Passwd, config.Addr, config.DBName)
		}
		if config.ReadTimeout != 7*time.Second || config.Timeout == 0 || config.WriteTimeout == 0 {
			t.Errorf("MySQLConfig(%q): dial, read, write timeouts = %v, %v, %v; want nonzero, 7s, nonzero",
				dsn, config.Timeout, config.ReadTimeout, config.WriteTimeout)
		}
	}
}

// Every connection waits for a lock, and a transaction locks the database when it begins.
func TestSQLiteName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		dsn         string
		readOnly    bool
		path        string
		has, hasNot []string
	}{
		{
			"sqlite:/var/lib/a b.db", false, "file:/var/lib/a b.db",
			[]string{"_pragma=busy_timeout(1000)", "_pragma=journal_mode(WAL)", "_pragma=synchronous(FULL)", "_txlock=immediate"},
			nil,
		},
		{
			"sqlite:/var/lib/x.db", true, "file:/var/lib/x.db",
			[]string{"_pragma=busy_timeout(1000)", "_pragma=query_only(1)"},
			[]string{"_txlock", "journal_mode"},
		},
		{
			"file:x.db?_pragma=busy_timeout(9)&cache=private", false, "file:x.db",
			[]string{"_pragma=busy_timeout(9)", "cache=private"},
			[]string{"busy_timeout(1000)"},
		},
		{":memory:", false, "file::memory:", []string{"_txlock=immediate"}, nil},
	} {
		name, err := sqlstore.SQLiteName(c.dsn, c.readOnly)
		if err != nil {
			t.Fatalf("SQLiteName(%q) failed: %v", c.dsn, err)
		}
		path, query, _ := strings.Cut(name, "?")
		query, err = url.QueryUnescape(query)
		if err != nil {
			t.Fatal(err)
		}
		if path != c.path {
			t.Errorf("SQLiteName(%q): path = %q, want %q", c.dsn, path, c.path)
		}
		for _, want := range c.has {
			if !strings.Contains(query, want) {
				t.Errorf("SQLiteName(%q): query = %q, want it to contain %q", c.dsn, query, want)
			}
		}
		for _, no := range c.hasNot {
			if strings.Contains(query, no) {
				t.Errorf("SQLiteName(%q): query = %q, want it not to contain %q", c.dsn, query, no)
			}
		}
	}
}

func TestDatabaseOf(t *testing.T) {
	t.Parallel()
	for dsn, want := range map[string]string{
		"postgres://u@h/d": "postgres", "postgresql://h/d": "postgres", "postgres:": "postgres", "host=h password=a@/b": "postgres",
		"mysql://h/d": "mysql", "mariadb://h/d": "mysql", "mysql:": "mysql", "u:p@tcp(h:1)/d": "mysql", "tcp(h)/d": "mysql",
		"sqlite:x.db": "sqlite", "sqlite:/x.db?mode=ro": "sqlite", "file:x.db": "sqlite", ":memory:": "sqlite", "file::memory:": "sqlite",
	} {
		if got, err := sqlstore.DatabaseOf(dsn); got != want || err != nil {
			t.Errorf("DatabaseOf(%q) = %q, %v; want %q", dsn, got, err, want)
		}
	}
	for _, dsn := range []string{"", "x", "x.db", "oracle://u:p@h/d", "oracle:x", "sqlite:", "sqlite", "file:?mode=ro", ":memory:?x=y", "Postgres://h/d"} {
		if got, err := sqlstore.DatabaseOf(dsn); got != "" || !errors.As(err, new(*sqlstore.DSNError)) {
			t.Errorf("DatabaseOf(%q) = %q, %v; want a DSNError", dsn, got, err)
		}
	}
}

func TestDescribeDSN(t *testing.T) {
	t.Parallel()
	for dsn, want := range map[string]string{
		"":                                     "",
		"postgres://u:secret@h:1/d":            "postgres://u:xxxxx@h:1/d",
		"postgres://u:se/cret@h/d":             "postgres:xxxxx",
		"postgres:///d?host=h&password=secret": "postgres:///d?host=h",
		"host=h password='se cret' dbname=d":   "postgres:host=h dbname=d",
		"mysql://u:secret@h/d":                 "mysql://u:xxxxx@h/d",
		"u:secret@tcp(h:1)/d?tls=true":         "u:xxxxx@tcp(h:1)/d",
		"sqlite:data/x.db?_pragma=key(secret)": "sqlite:data/x.db",
	} {
		if got := sqlstore.DescribeDSN(dsn); got != want {
			t.Errorf("DescribeDSN(%q) = %q, want %q", dsn, got, want)
		}
	}
}

func TestMySQLParametersFromOtherClients(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"ssl-mode=REQUIRED": "skip-verify", "sslMode=verify_identity": "true", "ssl_mode=VERIFY_CA&tls=true": "true",
		"ssl-mode=PREFERRED": "preferred", "ssl-mode=DISABLED": "false",
	} {
		for _, dsn := range []string{"mysql://u@127.0.0.1/c?", "u@tcp(127.0.0.1)/c?"} {
			config, err := sqlstore.MySQLConfig(dsn + query)
			if err != nil || config.TLSConfig != want || len(config.Params) != 1 {
				t.Errorf("MySQLConfig(%q) = %+v, %v; want TLSConfig %q and one parameter", dsn+query, config, err, want)
			}
		}
	}
	for _, query := range []string{"sslmode=require", "ssl-mode=REQUIRED&tls=false", "ssl-ca=/etc/ca.pem", "useSSL=true", "connect-timeout=5"} {
		name, _, _ := strings.Cut(query, "=")
		_, err := sqlstore.OpenDB(t.Context(), "mysql://u@127.0.0.1/c?"+query, sqlstore.Options{})
		if _, ok := errors.AsType[*sqlstore.DSNError](err); !ok || !strings.Contains(err.Error(), `"`+name+`"`) {
			t.Errorf("OpenDB() with %s: got error %v, want a DSNError that names %q", query, err, name)
		}
	}
	// The password has a question mark, so its end looks like a parameter.
	_, err := sqlstore.OpenDB(t.Context(), "mysql://u:12?my-s3cret=@127.0.0.1/c", sqlstore.Options{})
	if err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("OpenDB() error = %v, want an error that omits the password", err)
	}
}
