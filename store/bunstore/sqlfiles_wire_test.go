package bunstore_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/onceberg/onceberg/internal/testkit"
)

// tapServer returns a DSN whose SQL is recorded on the wire, so that the transcript includes
// whatever the driver adds.
func tapServer(t *testing.T, d database, dsn string, sent *transcript) string {
	proxy, dsn := d.server(t).Proxy(t, dsn) // It knows where each form of DSN has its address.
	forward := forwardPostgres
	if d.name == "mysql" {
		forward = forwardMySQL
	}
	listener := testkit.Listen(t)
	var running sync.WaitGroup
	serve := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", proxy.Addr)
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		running.Go(func() {
			defer client.Close()
			io.Copy(client, server)
		})
		forward(server, client, sent)
	}
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { serve(client) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return strings.Replace(dsn, proxy.Addr, listener.Addr().String(), 1)
}

// readMessage returns the next message with its header, or nil at the end of the connection.
func readMessage(client io.Reader, headerSize int64, bodySize func(header []byte) uint32) []byte {
	var message bytes.Buffer
	if _, err := io.CopyN(&message, client, headerSize); err != nil {
		return nil
	}
	if _, err := io.CopyN(&message, client, int64(bodySize(message.Bytes()))); err != nil {
		return nil
	}
	return message.Bytes()
}

func forwardMySQL(server io.Writer, client io.Reader, sent *transcript) {
	bodySize := func(header []byte) uint32 { return binary.LittleEndian.Uint32(header) & 0xffffff }
	for {
		message := readMessage(client, 4, bodySize)
		if message == nil {
			return
		}
		// A command has the sequence number 0. These two are COM_QUERY and COM_STMT_PREPARE.
		for _, command := range []string{"\x00\x03", "\x00\x16"} {
			if text, ok := strings.CutPrefix(string(message[3:]), command); ok {
				sent.add(text, "")
			}
		}
		server.Write(message)
	}
}

func forwardPostgres(server io.Writer, client io.Reader, sent *transcript) {
	bodySize := func(header []byte) uint32 { return binary.BigEndian.Uint32(header[len(header)-4:]) - 4 }
	server.Write(readMessage(client, 4, bodySize)) // The first message has no byte for its type.
	prepared := map[string]string{}
	var texts []string // the statements since the last sync
	var values []any
	for {
		message := readMessage(client, 5, bodySize)
		if message == nil {
			return
		}
		switch body := message[5:]; message[0] {
		case 'Q':
			var query pgproto3.Query
			query.Decode(body)
			sent.add(query.String, "")
		case 'P':
			var parse pgproto3.Parse
			parse.Decode(body)
			prepared[parse.Name] = parse.Query
		case 'B':
			var bind pgproto3.Bind
			bind.Decode(body)
			if bind.PreparedStatement == "" { // the transaction in which a connection prepares its commit
				break
			}
			text := prepared[bind.PreparedStatement]
			texts, values = append(texts, text), append(values, decodeParameters(text, bind.Parameters)...)
		case 'S':
			if texts != nil {
				sent.add(strings.Join(texts, ";"), "$", values...)
			}
			texts, values = nil, nil
		}
		server.Write(message)
	}
}

// decodeParameters decodes pgx's binary parameters, taking their types from the statement's casts.
func decodeParameters(text string, parameters [][]byte) (values []any) {
	for i, raw := range parameters {
		switch cast := fmt.Sprintf("$%d AS ", i+1); {
		case strings.Contains(text, cast+"BIGINT"):
			values = append(values, int64(binary.BigEndian.Uint64(raw)))
		case strings.Contains(text, cast+"BOOLEAN"):
			values = append(values, raw[0] == 1)
		default:
			values = append(values, raw)
		}
	}
	return values
}
