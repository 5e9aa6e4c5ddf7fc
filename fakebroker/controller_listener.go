package fakebroker

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// toolsPort is the in-memory port of a controller's listener for admin tools.
const toolsPort = memoryPort - 4

// bindTools opens the controller's listener for admin tools, as used by --bootstrap-controller. DescribeQuorum reports
// its address. It returns nil for a node that is only a broker. b.mu must be held, and the client listeners must be
// open.
func (b *broker) bindTools() (*server.Listener, error) {
	s := b.k.settings
	if s.lab.Mesh != nil || (s.several() && int(b.id) > s.controllers()) {
		return nil, nil
	}
	if b.tools == nil {
		b.tools = b.planTools()
	}
	l, err := b.tools.bind()
	if err != nil && b.tools.addr != b.tools.spec.Addr { // another program has taken the free port meanwhile
		b.tools = b.planTools()
		l, err = b.tools.bind()
	}
	if err != nil {
		return nil, err
	}
	l.Tools, l.SecuredAs = true, b.tools.spec.Name
	return &l, nil
}

// planTools uses the controller listener from the properties. Without one, it copies the security settings of the first
// client listener. It then binds to loopback only, because the user did not configure this port.
func (b *broker) planTools() *bound {
	s, first := b.k.settings, b.listeners[0]
	l := &bound{spec: Listener{Name: first.name}, name: "CONTROLLER", tls: first.tls, sasl: first.sasl, place: b.place}
	switch host, _, _ := net.SplitHostPort(first.addr); {
	case s.controller != nil:
		l.spec = *s.controller
		l.secure(s)
	case first.memory != nil:
	case net.ParseIP(host).IsLoopback():
		l.spec.Addr = net.JoinHostPort(host, "0")
		if first.host == "localhost" { // a certificate may have only this name
			l.spec.Advertised = "localhost:0"
		}
	default:
		l.spec.Addr = "127.0.0.1:0"
	}
	if s.several() { // the next ports usually belong to the other brokers
		l.name = server.ToolsListener
		l.spec.Addr = anyPort(l.spec.Addr)
		l.spec.Advertised = anyPort(l.spec.Advertised)
	}
	l.addr = l.spec.Addr
	if l.addr == "" {
		l.addr = fmt.Sprintf("%s:%d", memoryHost(b.id), toolsPort)
	}
	return l
}

// warnOfOpenController warns if all client listeners require SASL, but the controller listener is open to anyone.
func (b *broker) warnOfOpenController() {
	s := b.k.settings
	open := s.controller != nil && s.controller.protocol == image.Plaintext && b.layers["authorizer.class.name"] == ""
	if !open || slices.ContainsFunc(b.listeners, func(l *bound) bool { return !l.sasl && !l.peers }) {
		return
	}
	s.Logger.Warn("clients have to log in, but at the controller anybody can delete topics and add users: "+
		"secure it in listener.security.protocol.map, or remove it from listeners",
		"listener", s.controller.Name, "address", s.controller.Addr)
}

// awaitControllers waits until the metadata has every controller's listener for admin tools. A controller may register
// later than its broker. A timeout is ignored: the controller logs a warning, and clients do not need that listener.
func (k *Cluster) awaitControllers(ctx context.Context) {
	if !k.settings.several() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_ = k.await(ctx, func() bool {
		img := newestImage(k)
		return !img.MetadataVersion().Controllers() || !slices.ContainsFunc(k.brokers, func(b *broker) bool { return unregistered(b, img) })
	})
}

// unregistered reports whether a controller runs, and the metadata lacks its listener for tools.
func unregistered(b *broker, img *image.Image) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tools == nil || b.node == nil {
		return false
	}
	c := img.Controller(b.id)
	return c == nil || !slices.ContainsFunc(c.Endpoints, func(e image.Endpoint) bool { return e.Host == b.tools.host && int32(e.Port) == b.tools.port })
}
