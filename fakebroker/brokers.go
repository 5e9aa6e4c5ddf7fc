package fakebroker

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Brokers makes a cluster of n brokers, with the ids 1 to n. They replicate topics and fail over as Apache Kafka's do:
//
//	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
//
// With three or more brokers, topics have three replicas and acks=all needs two. With two brokers, topics have two
// replicas and acks=all needs one. To change that, set default.replication.factor and min.insync.replicas with Config,
// or TopicSpec.Replicas for one topic.
//
// The first brokers are also the KRaft controllers: one of two brokers, three of three or four, and otherwise five. A
// majority of the controllers must run. Otherwise no topic can be created and no leader elected.
func Brokers(n int) Option {
	return func(s *Settings) { s.Brokers = n }
}

// ConfigOf sets a server property of one broker. It overrides Config.
//
//	fakebroker.ConfigOf(2, "num.io.threads", "1")
func ConfigOf(broker int32, key, value string) Option {
	return func(s *Settings) {
		if s.BrokerProperties == nil {
			s.BrokerProperties = make(map[int32]map[string]string)
		}
		if s.BrokerProperties[broker] == nil {
			s.BrokerProperties[broker] = make(map[string]string)
		}
		s.BrokerProperties[broker][key] = value
	}
}

// Racks assigns racks to the brokers round-robin: with Racks("a", "b"), brokers 1 and 3 are in rack a. The replicas of
// a partition go to different racks if there are enough.
func Racks(names ...string) Option {
	return func(s *Settings) { s.Racks = names }
}

const (
	// peerName is the inter-broker listener. It is in memory, so it needs no TLS or SASL.
	peerName = "BROKER"
	// peerPort and controllerPort are where brokers and controllers of a cluster reach each other, in memory.
	peerPort, controllerPort = memoryPort - 1, memoryPort - 2
)

// several reports whether there is more than one broker.
func (s *Settings) several() bool { return s.Brokers > 1 }

// controllers returns how many brokers are also controllers. The number is odd, because one more would tolerate no more
// failures.
func (s *Settings) controllers() int {
	switch {
	case s.Brokers < 3:
		return 1
	case s.Brokers < 5:
		return 3
	}
	return 5
}

// replication returns the replication properties for the cluster's size. Internal topics default to three replicas,
// which fewer brokers cannot hold. Apache Kafka's sample server.properties lowers them too.
func (s *Settings) replication() map[string]string {
	n, least := strconv.Itoa(min(3, max(1, s.Brokers))), "1"
	if s.Brokers > 2 {
		least = "2"
	}
	all := map[string]string{"offsets.topic.replication.factor": n,
		"transaction.state.log.replication.factor": n, "transaction.state.log.min.isr": least,
		"share.coordinator.state.topic.replication.factor": n, "share.coordinator.state.topic.min.isr": least}
	if s.several() {
		all["default.replication.factor"], all["min.insync.replicas"] = n, least
	}
	return all
}

// firstID is the id of the first broker: that of the copied data, or node.id, or 1.
func (s *Settings) firstID() (int32, error) {
	if s.from != nil {
		return s.from.brokers[0].of.NodeID, nil
	}
	text, set := s.Properties["node.id"]
	if !set {
		return 1, nil
	}
	layers, err := config.NewLayers(s.Properties)
	if err != nil {
		return 0, err
	}
	id := layers.Int("node.id")
	if id < 0 {
		return 0, &config.InvalidValueError{Key: "node.id", Value: text, Reason: "Value must be at least 0"}
	}
	return int32(id), nil
}

// peerProperties sets the broker's rack, role, quorum voters and own properties.
func (b *broker) peerProperties() {
	s := b.k.settings
	if n := len(s.Racks); n > 0 {
		b.layers["broker.rack"] = s.Racks[(max(1, int(b.id))-1)%n]
	}
	defer maps.Copy(b.layers, s.BrokerProperties[b.id])
	if s.lab.Mesh != nil {
		b.layers["controller.quorum.voters"] = s.lab.Voters
	}
	if !s.several() {
		return
	}
	var voters []string
	for id := range int32(s.controllers()) {
		voters = append(voters, fmt.Sprintf("%d@%s:%d", id+1, memoryHost(id+1), controllerPort))
	}
	b.layers["controller.quorum.voters"] = strings.Join(voters, ",")
	b.layers["inter.broker.listener.name"] = peerName
	if int(b.id) > s.controllers() {
		b.layers["process.roles"] = "broker"
	}
}

// peers returns the settings for reaching other nodes, or nil if there are none.
func (b *broker) peers() *node.Peers {
	s := b.k.settings
	if !s.several() {
		return b.labPeers()
	}
	p := &node.Peers{Dial: b.place.Dial, Private: true, NewLeader: b.newController}
	if int(b.id) <= s.controllers() {
		host := memoryHost(b.id)
		p.Listener = &server.Listener{Name: "CONTROLLER", Host: host, Port: controllerPort, Peers: true,
			Listener: b.place.Listen(net.JoinHostPort(host, strconv.Itoa(controllerPort)))}
	}
	return p
}

func (s *Settings) validateBrokers() (errs []error) {
	if s.Brokers < 0 || s.Brokers > node.MostBrokers {
		return []error{fmt.Errorf("%d brokers: there can be 1 to %d", s.Brokers, node.MostBrokers)}
	}
	for id, own := range s.BrokerProperties {
		notTheSingle := !s.several() && s.Properties["node.id"] == "" && id != 1
		outOfRange := s.several() && (id < 1 || int(id) > s.Brokers)
		if notTheSingle || outOfRange {
			errs = append(errs, fmt.Errorf("there are properties for broker %d: the brokers are 1 to %d", id, max(1, s.Brokers)))
		}
		for _, key := range slices.Sorted(maps.Keys(own)) {
			if why, ok := reserved[key]; ok || key == "node.id" {
				errs = append(errs, fmt.Errorf("property %s of broker %d cannot be set here: %s", key, id, why))
			}
		}
	}
	if !s.several() {
		return errs
	}
	if id, ok := s.Properties["node.id"]; ok {
		errs = append(errs, fmt.Errorf("node.id is %s, and there are %d brokers: leave out NodeID, their ids are 1 to %[2]d", id, s.Brokers))
	}
	for _, l := range s.Listeners {
		if strings.EqualFold(l.Name, peerName) {
			errs = append(errs, fmt.Errorf("listener %q: this name belongs to the connections between brokers", l.Name))
		}
	}
	return errs
}

// dirsIn returns this broker's log dirs within the cluster's data directories.
func (b *broker) dirsIn(dataDirs []string) (dirs []string) {
	if !b.k.settings.several() {
		return dataDirs
	}
	for _, dir := range dataDirs {
		dirs = append(dirs, node.DirOf(dir, b.id))
	}
	return dirs
}

// layout checks that the data directory belongs to a cluster of this size. It returns the stored cluster id, or a new
// one.
func (s *Settings) layout() (clusterID string, err error) {
	if s.from != nil {
		return s.from.brokers[0].of.ClusterID, nil
	}
	clusterID = s.ClusterID
	if s.Dir != "" {
		dir := s.path(s.Dir)
		if _, err := os.Stat(filepath.Join(dir, "meta.properties")); s.several() && err == nil {
			return "", fmt.Errorf("the directory %s has the data of a single broker, not of %d: start one, or use another directory", dir, s.Brokers)
		}
		found, err := node.Survey(dir, int32(max(1, s.Brokers)), int32(s.controllers()))
		if err != nil {
			return "", err
		}
		clusterID = cmp.Or(clusterID, found)
	}
	if clusterID == "" && s.several() {
		clusterID = newUUID().String()
	}
	return clusterID, nil
}

// memoryHost is the host in the addresses of a broker's listeners in memory.
func memoryHost(broker int32) string { return fmt.Sprintf("ottla-%d", broker) }
