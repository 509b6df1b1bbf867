package pgconnect

import (
	"context"
	"database/sql/driver"
	"net"
)

// SetDial replaces the dial function of a connector returned by NewConnector.
func SetDial(c driver.Connector, dial func(address string) (net.Conn, error)) {
	c.(*connector).dial = func(_ context.Context, _, address string) (net.Conn, error) { return dial(address) }
}
