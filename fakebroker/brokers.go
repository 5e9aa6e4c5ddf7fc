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

// Brokers makes a cluster of n brokers, with the ids 1 to n. They replicate topics and take over from each other, as those of Apache Kafka
// do:
//
//	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
//
// From three brokers on, topics have three replicas, and acks=all needs two of them. With two brokers it is two and one. To change that, set
// default.replication.factor and min.insync.replicas with Config, or TopicSpec.Replicas for one topic.
//
// The first brokers are the controllers, too: one of two brokers, three of three or four, and otherwise five. Most of the controllers have
// to run, or nothing can change: no topic is created, and no partition gets a new leader.
func Brokers(n int) Option {
	return func(s *Settings) { s.Brokers = n }
}

// ConfigOf sets a server property of a single broker. It wins over Config.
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

// Racks puts the brokers into racks, in turn: with Racks("a", "b") the brokers 1 and 3 are in rack a. Replicas of a partition are in
// different racks, as far as there are enough.
func Racks(names ...string) Option {
	return func(s *Settings) { s.Racks = names }
}

const (
	// peerName is the listener for other brokers. It is in memory, so they need no certificates and no users.
	peerName = "BROKER"
	// peerPort and controllerPort are where brokers and controllers of a cluster reach each other, in memory.
	peerPort, controllerPort = memoryPort - 1, memoryPort - 2
)

// several reports whether there is more than one broker.
func (s *Settings) several() bool { return s.Brokers > 1 }

// controllers is how many of the brokers are controllers, too: an odd number, for an even one survives no more failures.
func (s *Settings) controllers() int {
	switch {
	case s.Brokers < 3:
		return 1
	case s.Brokers < 5:
		return 3
	}
	return 5
}

// replication are the server properties for the number of replicas. A single node cannot hold the three replicas that internal topics have
// by default; Apache Kafka's example server.properties sets the same.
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

// peerProperties are the server properties by which the brokers find each other.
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

// peers is the way to the other nodes, nil if there are none.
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
		if !s.several() && s.Properties["node.id"] == "" && id != 1 || s.several() && (id < 1 || int(id) > s.Brokers) {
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

// dirsIn returns the log dirs of the broker in the folders of a cluster.
func (b *broker) dirsIn(folders []string) (dirs []string) {
	if !b.k.settings.several() {
		return folders
	}
	for _, dir := range folders {
		dirs = append(dirs, node.DirOf(dir, b.id))
	}
	return dirs
}

// layout checks that the data folder belongs to a cluster of this size, and returns the cluster id: that of the data, or a new one.
func (s *Settings) layout() (clusterID string, err error) {
	if s.from != nil {
		return s.from.brokers[0].of.ClusterID, nil
	}
	clusterID = s.ClusterID
	if s.Dir != "" {
		dir := s.path(s.Dir)
		if _, err := os.Stat(filepath.Join(dir, "meta.properties")); s.several() && err == nil {
			return "", fmt.Errorf("the folder %s has the data of a single broker, not of %d: start one, or use another folder", dir, s.Brokers)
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
