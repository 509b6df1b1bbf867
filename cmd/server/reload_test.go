package main

import (
	"crypto/tls"
	"os"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// The certificate is written in place and cut, and its key is renamed.
func TestTruncatedChainWithRenamedKey(t *testing.T) {
	t.Parallel()
	cert, key := selfSigned(t)
	newCert, newKey := selfSigned(t)
	p := start(t, "--tls.cert", cert, "--tls.key", key)
	leaf, err := os.ReadFile(newCert)
	if err != nil {
		t.Fatal(err)
	}
	overwrite(t, cert, string(leaf)+string(leaf[:len(leaf)/2]))
	if err := os.Rename(newKey, key); err != nil {
		t.Fatal(err)
	}
	testkit.Wait(t, "the error about the chain", func() bool { return strings.Contains(p.stderr.String(), "chain is incomplete") })
}

func TestFilesChangeWithoutSignal(t *testing.T) {
	t.Parallel()
	cert, key := selfSigned(t)
	newCert, newKey := selfSigned(t)
	want, err := tls.LoadX509KeyPair(newCert, newKey)
	if err != nil {
		t.Fatal(err)
	}
	tokens := writeFile(t, "tokens", tokenLine("old", "ann"))
	p := start(t, "--tls.cert", cert, "--tls.key", key, "--auth.type=tokens", "--auth.tokens-file", tokens)
	hasNewCertificate := func() bool {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(p.url, "https://"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].Equal(want.Leaf)
	}
	overwrite(t, tokens, tokenLine("new", "ann"))
	if err := os.Rename(newCert, cert); err != nil {
		t.Fatal(err)
	}
	testkit.Wait(t, "the error about the key", func() bool { return strings.Contains(p.stderr.String(), "tls.cert and tls.key") })
	if hasNewCertificate() {
		t.Error("the certificate changed before its key")
	}
	if err := os.Rename(newKey, key); err != nil {
		t.Fatal(err)
	}
	testkit.Wait(t, "the new certificate", hasNewCertificate)
	testkit.Wait(t, "the new token", func() bool { return p.do("GET", "/v1/config", "", "Authorization", "Bearer new").status == 200 })
}
