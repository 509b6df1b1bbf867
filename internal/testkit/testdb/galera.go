package testdb

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// Galera starts a two-node MariaDB Galera Cluster for one test. It creates a database and returns
// its DSN on each node. Both nodes accept writes.
func Galera(tb testing.TB) []string {
	tb.Helper()
	var addrs [6]string // per node: group communication, incremental and full state transfer
	for i := range addrs {
		addrs[i] = "127.0.0.1:" + testkit.FreePort(tb)
	}
	first := startForTest(tb, galeraNode("gcomm://", addrs[:3]))
	second := startForTest(tb, galeraNode("gcomm://"+addrs[0], addrs[3:]))
	dsn := first.Database(tb) + "?wsrep_sync_wait=7" // statements wait for the other node's writes
	return []string{dsn, strings.Replace(dsn, first.addr, second.addr, 1)}
}

// galeraNode returns the kind for a MariaDB node that joins the cluster at the given address.
func galeraNode(cluster string, addrs []string) *kind {
	k := *mariadb
	k.command = func(s *Server) (string, []string) {
		binary, args := mariaDBCommand(s)
		if cluster != "gcomm://" { // joiners copy the first node's data, including the user
			args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--init-file=") })
		}
		host, _, _ := net.SplitHostPort(s.addr)
		return binary, append(args,
			"--wsrep-on=ON", "--wsrep-provider="+galeraLibrary, "--wsrep-cluster-address="+cluster,
			"--binlog-format=ROW", "--innodb-autoinc-lock-mode=2", "--wsrep-node-address="+host,
			"--wsrep-sst-method=rsync", "--wsrep-sst-receive-address="+addrs[2],
			"--wsrep-provider-options=gmcast.listen_addr=tcp://"+addrs[0]+";ist.recv_addr="+addrs[1]+";gcache.size=16M")
	}
	return &k
}

// galeraLibrary comes from Debian's galera-4 package, a dependency of mariadb-server.
const galeraLibrary = "/usr/lib/galera/libgalera_smm.so"
