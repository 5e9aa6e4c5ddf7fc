package request

import (
	"net"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// hostMapping is how one client has found this machine, at a listener that is Anywhere. The zero value changes no host.
type hostMapping struct {
	registered string // the host of this machine in the metadata
	host       string // the host that the client connected to
}

// hostMappingOf looks at a new connection. With TLS the client has named the host, and will want that name in certificates.
func (srv *Server) hostMappingOf(c *network.Conn) hostMapping {
	registered, anywhere := srv.anywhere[c.Listener]
	local, tcp := c.Local().(*net.TCPAddr)
	if !anywhere || !tcp {
		return hostMapping{}
	}
	if state := c.TLS(); state != nil && state.ServerName != "" {
		return hostMapping{registered, state.ServerName}
	}
	return hostMapping{registered, local.IP.String()}
}

// told returns the host that the client is told for a broker. Brokers on other machines keep the host that they have registered.
func (r *Request) AdvertisedHost(host string) string {
	if r.session != nil && host == r.session.hosts.registered {
		return r.session.hosts.host
	}
	return host
}

// clientAddress is the address alone. Java writes IPv6 addresses out: 0:0:0:0:0:0:0:1.
func clientAddress(a net.Addr) string {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return "127.0.0.1"
	}
	if t.IP.To4() != nil || len(t.IP) != net.IPv6len {
		return t.IP.String()
	}
	parts := make([]string, 0, net.IPv6len/2)
	for i := 0; i < len(t.IP); i += 2 {
		parts = append(parts, strconv.FormatUint(uint64(t.IP[i])<<8|uint64(t.IP[i+1]), 16))
	}
	return strings.Join(parts, ":")
}
