package fakebroker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// memoryPort is the port of the first listener in memory. Some clients need a number.
const memoryPort = 9092

// bound is an open listener. It keeps its address over restarts.
type bound struct {
	spec       Listener
	name       string
	addr       string // host:port to bind again
	host       string // as advertised
	port       int32
	tls        *tls.Config
	sasl       bool
	peers      bool // for other brokers, not for clients
	place      network.Place
	memory     *network.MemoryListener // nil for TCP
	advertised string
}

// protocol is the listener's security protocol by its Kafka name.
func (l *bound) protocol() string {
	switch {
	case l.tls != nil && l.sasl:
		return "SASL_SSL"
	case l.tls != nil:
		return "SSL"
	case l.sasl:
		return "SASL_PLAINTEXT"
	}
	return "PLAINTEXT"
}

// plan names the listeners of a broker and decides how each is secured. Each further broker uses the next port.
func plan(s *Settings, b *broker) []*bound {
	if s.member != nil && !s.member.broker {
		return nil
	}
	specs := s.Listeners
	if len(specs) == 0 {
		specs = []Listener{{}}
	}
	taken := make(map[string]bool)
	for i := range specs {
		taken[specs[i].Name] = true
	}
	var all []*bound
	for i, spec := range specs {
		if s.several() {
			spec.Addr, spec.Advertised = portOf(spec.Addr, b.id), portOf(spec.Advertised, b.id)
		}
		l := &bound{spec: spec, name: spec.Name, addr: spec.Addr, place: b.place}
		l.secure(s)
		if l.addr == "" {
			l.addr = fmt.Sprintf("%s:%d", memoryHost(b.id), memoryPort+i)
		}
		for n := 1; l.name == ""; n++ {
			name := l.protocol()
			if n > 1 {
				name += "_" + strconv.Itoa(n)
			}
			if !taken[name] {
				l.name, taken[name] = name, true
			}
		}
		all = append(all, l)
	}
	if s.several() {
		all = append(all, &bound{name: peerName, peers: true, addr: fmt.Sprintf("%s:%d", memoryHost(b.id), peerPort), place: b.place})
	}
	if s.lab.Inside {
		all = append(all, &bound{name: insideName, peers: true, addr: fmt.Sprintf("%s:%d", memoryHost(b.id), insidePort), place: b.place})
	}
	return all
}

// insideName and insidePort are those of the listener of hooks.Lab.Inside.
const insideName, insidePort = "OTTLA_INSIDE", memoryPort - 3

func init() {
	hooks.InsideAddrs = func(cluster any) (all []string) {
		for _, b := range cluster.(*Cluster).brokers {
			all = append(all, b.addr(func(l *bound) bool { return l.name == insideName }))
		}
		return all
	}
}

// portOf returns the address for a broker, where addr is that of the first one. Port 0 stays: any free port.
func portOf(addr string, broker int32) string {
	host, port, err := net.SplitHostPort(addr)
	if n, bad := strconv.Atoi(port); err == nil && bad == nil && n != 0 {
		return net.JoinHostPort(host, strconv.Itoa(n+int(broker)-1))
	}
	return addr
}

// bind opens the listener, at the address it had before if it was open before.
func (l *bound) bind() (server.Listener, error) {
	out := server.Listener{Name: l.name, TLS: l.tls, Keys: l.spec.keys, SASL: l.sasl, Peers: l.peers}
	if l.spec.Addr == "" {
		l.memory = l.place.Listen(l.addr)
		out.Listener = l.memory
	} else {
		tcp, err := network.Listen(l.addr)
		if errors.Is(err, network.ErrBubble) {
			err = fmt.Errorf("%w: remove Listen and give your client k.DialContext as its dialer, or test in real time", err)
		}
		if err != nil {
			return out, fmt.Errorf("listener %s: %w", l.name, err)
		}
		l.addr = tcp.Addr().String()
		out.Listener = network.Linked(tcp, l.place.Mesh.Link(Clients, l.place.Node), l.place.Mesh.Link(l.place.Node, Clients))
	}
	l.advertised = cmp.Or(l.spec.Advertised, l.addr)
	host, port, err := net.SplitHostPort(l.advertised)
	if _, bound, _ := net.SplitHostPort(l.addr); port == "0" && err == nil {
		port, l.advertised = bound, net.JoinHostPort(host, bound)
	}
	n, notNumber := strconv.ParseUint(port, 10, 16)
	if err != nil || notNumber != nil {
		_ = out.Listener.Close()
		return out, fmt.Errorf("listener %s: advertised address %q is not HOST:PORT with a port up to 65535", l.name, l.advertised)
	}
	l.host, l.port = host, int32(n)
	if l.spec.Advertised == "" || host == "" {
		out.Anywhere = l.ownHost(port)
	}
	if ip := net.ParseIP(l.host); ip != nil && ip.IsUnspecified() {
		_ = out.Listener.Close()
		return out, fmt.Errorf("listener %s: clients cannot connect to %s: set Advertised to an address of this machine, or leave it empty", l.name, l.host)
	}
	out.Host, out.Port = l.host, l.port
	return out, nil
}

// ownHost chooses the host of a listener that has no advertised one, and reports whether it listens on all addresses.
// In that case other nodes get the machine's name, and local programs get loopback.
func (l *bound) ownHost(port string) (anywhere bool) {
	host, _, _ := net.SplitHostPort(l.addr)
	l.host = host
	anywhere = net.ParseIP(host).IsUnspecified()
	if anywhere {
		name, _ := os.Hostname()
		host = "127.0.0.1"
		l.host = cmp.Or(name, host)
	}
	l.advertised = net.JoinHostPort(host, port)
	return anywhere
}

// Addrs returns the bootstrap servers: the address of each broker's first listener. Pass them to client.Seeds or to
// another client.
func (k *Cluster) Addrs() (all []string) {
	if m := k.settings.member; m != nil && !m.broker {
		return nil
	}
	for _, b := range k.brokers {
		all = append(all, b.addr(func(*bound) bool { return true }))
	}
	return all
}

// ListenerAddr returns the address of a listener by its name, at the first broker. It is empty if there is no such listener.
func (k *Cluster) ListenerAddr(name string) string {
	if m := k.settings.member; m != nil && m.controller != nil && strings.EqualFold(m.controller.Name, name) {
		return cmp.Or(m.controller.Advertised, m.controller.Addr)
	}
	return k.brokers[0].addr(func(l *bound) bool { return l.name == name })
}

// addr returns the address of the first listener that is wanted.
func (b *broker) addr(wanted func(*bound) bool) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.listeners, wanted); i >= 0 {
		return b.listeners[i].advertised
	}
	return ""
}

// memoryAddr returns the in-memory listener's address for an address that clients know, or "".
func (b *broker) memoryAddr(addr string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range append([]*bound{b.tools}, b.listeners...) {
		inMemory := l != nil && l.memory != nil
		if inMemory && (l.advertised == addr || l.addr == addr) {
			return l.addr
		}
	}
	return ""
}

// DialContext connects to an address of the cluster, in memory or over TCP. client.New(client.Cluster(k)) uses it, and
// other clients can take it as their dial function. The caller does TLS and SASL. If the broker is stopped, DialContext
// fails.
func (k *Cluster) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := checkContext(ctx); err != nil {
		return nil, err
	}
	for _, b := range k.brokers {
		if memory := b.memoryAddr(addr); memory != "" {
			if err := k.checkBubble(); err != nil {
				k.reporter.refusals.Add(report.Refusal{What: "connection", Why: strings.TrimPrefix(err.Error(), "fakebroker: ")})
				return nil, err
			}
			return k.clients().Dial(ctx, network, memory)
		}
	}
	if k.settings.lab.Mesh != nil {
		return k.mesh.Dial(ctx, network, addr)
	}
	var d net.Dialer
	return d.DialContext(ctx, network, addr)
}

// listenerProperties returns the server properties for the listeners.
func listenerProperties(all []*bound) map[string]string {
	var listeners, protocols []string
	for _, l := range all {
		listeners = append(listeners, l.name+"://"+l.advertised)
		protocols = append(protocols, l.name+":"+l.protocol())
	}
	protocols = append(protocols, "CONTROLLER:PLAINTEXT")
	return map[string]string{
		"listeners":                      strings.Join(listeners, ","),
		"advertised.listeners":           strings.Join(listeners, ","),
		"listener.security.protocol.map": strings.Join(protocols, ","),
	}
}
