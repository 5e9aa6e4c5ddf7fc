package server

import (
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// wayIn is how one client has found this machine, at a listener that is Anywhere. The zero value changes no host.
type wayIn struct {
	registered string // the host of this machine in the metadata
	host       string // the host that the client connected to
}

// reachedBy looks at a new connection. With TLS the client has named the host, and will want that name in certificates.
func (b *base) reachedBy(c *network.Conn) wayIn {
	registered, anywhere := b.anywhere[c.Listener]
	local, tcp := c.Local().(*net.TCPAddr)
	if !anywhere || !tcp {
		return wayIn{}
	}
	if state := c.TLS(); state != nil && state.ServerName != "" {
		return wayIn{registered, state.ServerName}
	}
	return wayIn{registered, local.IP.String()}
}

// told returns the host that the client is told for a broker. Brokers on other machines keep the host that they have registered.
func (r *Request) told(host string) string {
	if r.session != nil && host == r.session.reached.registered {
		return r.session.reached.host
	}
	return host
}
