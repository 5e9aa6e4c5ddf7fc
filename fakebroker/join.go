package fakebroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Join starts one node of a cluster whose other nodes are other processes, of Ottla or of Apache Kafka. "ottla serve
// --voters" uses it. For tests, Start with Brokers is simpler.
//
// Properties describe the node as in Apache Kafka: node.id, process.roles, listeners, log.dirs, metadata.log.dir, and
// controller.quorum.voters or controller.quorum.bootstrap.servers. A new data directory needs no formatting. Static
// voters create a cluster when all of them run with empty directories. A new controller whose only bootstrap server is
// its own address also creates one, unless nodes of an earlier cluster contact it within two seconds. Brokers(n) only
// sets the replication factors for a cluster of that size.
//
// A broker waits for an active controller until ctx ends or initial.broker.registration.timeout.ms has passed. The
// methods of the Cluster apply to this node only. The caller closes it.
func Join(ctx context.Context, opts ...Option) (*Cluster, error) {
	s := NewSettings(opts...)
	if err := s.adoptMember(); err != nil {
		return nil, fmt.Errorf("fakebroker: %w", err)
	}
	return open(ctx, s, nil)
}

// member holds the role and quorum settings of a node that Join starts.
type member struct {
	properties map[string]string // properties that New rejects or sets itself
	broker     bool
	controller *Listener // nil for a node that is only a broker
}

// errNoBroker is the error of methods that need a broker.
var errNoBroker = errors.New("fakebroker: this node is only a controller: ask a broker")

// adoptMember moves the properties for the node's role and quorum into s.member.
func (s *Settings) adoptMember() error {
	if err := s.normalizeProperties(); err != nil {
		return err
	}
	all := map[string]string{"node.id": "1", "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER"}
	if s.Brokers > 0 {
		maps.Copy(all, s.replication())
	}
	maps.Copy(all, s.Properties)
	c, err := config.NewLayers(all)
	if err != nil {
		return err
	}
	if err := node.Check(c); err != nil {
		return err
	}
	roles := c.List("process.roles")
	m := &member{properties: map[string]string{}, broker: slices.Contains(roles, "broker")}
	switch {
	case all["listeners"] == "":
		return errors.New("a node among others needs the property listeners, such as PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093")
	case s.from != nil:
		return errors.New("a node among others cannot start from a snapshot: leave out From")
	case slices.Contains(roles, "controller"):
		m.controller, err = controllerListener(c)
		if err != nil {
			return err
		}
	}
	for _, key := range append([]string{"process.roles", "controller.quorum.voters", "metadata.log.dir"}, listenerKeys...) {
		if value, ok := all[key]; ok {
			m.properties[key] = value
		}
		if !m.broker || !slices.Contains(listenerKeys, key) { // adopt makes the listeners for clients
			delete(all, key)
		}
	}
	if dir := m.properties["metadata.log.dir"]; dir != "" && cmp.Or(s.Dir, all["log.dirs"], all["log.dir"]) == "" {
		s.Dir = dir
	}
	s.Properties = all
	s.Brokers = 0
	s.member = m
	return nil
}

// controllerListener returns the controller's listen address and advertised address.
func controllerListener(c *config.Layers) (*Listener, error) {
	if names := c.List("controller.listener.names"); len(names) > 1 {
		return nil, fmt.Errorf("controller.listener.names=%s: a controller has one listener here: keep the first one", strings.Join(names, ","))
	}
	e, err := security.ControllerEndpoint(c)
	if err != nil {
		return nil, err
	}
	l := &Listener{Name: e.Name, Addr: e.Addr, Advertised: e.Advertised}
	for _, voter := range c.List("controller.quorum.voters") {
		if addr, me := strings.CutPrefix(voter, fmt.Sprint(c.Int("node.id"), "@")); me {
			l.Advertised = cmp.Or(l.Advertised, addr)
		}
	}
	if host, port, _ := net.SplitHostPort(e.Addr); l.Advertised == "" && (host == "" || net.ParseIP(host).IsUnspecified()) {
		host, err = os.Hostname()
		l.Advertised = net.JoinHostPort(host, port)
	}
	l.Advertised = cmp.Or(l.Advertised, l.Addr) // keep the host name that the other nodes use
	return l, err
}

// memberProperties restores the properties that adoptMember took out, and drops the replication defaults of a single
// broker.
func (b *broker) memberProperties() {
	s := b.k.settings
	if s.member == nil {
		return
	}
	for key := range s.replication() {
		if _, set := s.Properties[key]; !set {
			delete(b.layers, key)
		}
	}
	maps.Copy(b.layers, s.member.properties)
	if dir := b.layers["metadata.log.dir"]; dir != "" {
		b.layers["metadata.log.dir"] = s.path(dir)
	}
}

// bindMember adds the dialer and the controller listener for other processes to open. After an error all listeners are
// closed.
func (b *broker) bindMember(open *bindings) (*bindings, error) {
	// The system ends an idle connection to a machine that is gone within seconds, not minutes.
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 4}}
	lab := &b.k.settings.lab
	open.peers = &node.Peers{Dial: dialer.DialContext, Processes: true, NewCluster: lab.NewCluster}
	lab.NewCluster = false // a Restart must not create a cluster
	if spec := b.k.settings.member.controller; spec != nil {
		at := &bound{spec: *spec, name: spec.Name, addr: spec.Addr, place: b.place}
		l, err := at.bind()
		if err != nil {
			open.close()
			return nil, err
		}
		if strings.HasSuffix(spec.Addr, ":0") { // keep the chosen port for restarts
			const key = "controller.quorum.bootstrap.servers"
			if b.layers[key] == spec.Addr {
				b.layers[key] = at.advertised
			}
			spec.Addr = at.addr
			spec.Advertised = at.advertised
			open.peers.NewAddress = true
		}
		open.peers.Listener = &l
	}
	return open, nil
}

// createFirstTopics creates the topics of the settings. A node of Join waits until there are enough brokers for their replicas.
func (k *Cluster) createFirstTopics(ctx context.Context) error {
	if k.settings.member == nil {
		return k.createTopics(ctx, k.settings.Topics, true)
	}
	for _, t := range k.settings.Topics {
		err := atAny(ctx, k, func(ctx context.Context, s *server.Broker) error {
			t.Replicas = cmp.Or(t.Replicas, int(s.Config().Int("default.replication.factor")))
			return s.AwaitMetadata(ctx, func() bool { return s.Image().Topic(t.Name) != nil || len(s.Image().Brokers()) >= t.Replicas })
		})
		if err != nil {
			return fmt.Errorf("create topic %q: %w", t.Name, err)
		}
		if err := k.createTopics(ctx, []TopicSpec{t}, true); err != nil {
			return err
		}
		if err := k.await(ctx, func() bool { return newestImage(k).Topic(t.Name) != nil }); err != nil {
			return fmt.Errorf("create topic %q: %w", t.Name, err)
		}
	}
	return nil
}
