package request

import (
	"net"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// A hostMapping replaces this machine's registered host for one client of an Anywhere listener. The zero value replaces
// nothing.
type hostMapping struct {
	registered string // the host of this machine in the metadata
	host       string // the host that the client connected to
}

// hostMappingOf returns the mapping for a new connection. With TLS it uses the server name, because the client checks
// certificates against that.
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

// AdvertisedHost returns the host to send to this client for a broker's registered host. It differs only for brokers on
// this machine, on an Anywhere listener.
func (r *Request) AdvertisedHost(host string) string {
	if r.session != nil && host == r.session.hosts.registered {
		return r.session.hosts.host
	}
	return host
}

// clientAddress returns the IP address of a client as Java prints it, with IPv6 in full: 0:0:0:0:0:0:0:1. In-memory
// connections count as 127.0.0.1.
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
