package fakebroker

import (
	"context"
	"maps"
	"net"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// Fork starts a copy of the cluster for a test. The copy has all topics, records, groups, committed offsets,
// transactions and configs, and is independent afterwards. A suite can fill one cluster and give each test its own
// copy:
//
//	k := seeded.Fork(t)
//
// In memory a fork copies no bytes, so its cost does not depend on the amount of data. The original may be running or
// stopped, and keeps its clients. In the fork, consumer groups have no members and continue from their committed
// offsets. An open transaction stays open until its timeout, or until a producer with the same transactional id starts.
//
// A fork of several brokers has the same leaders and in-sync replicas. All its brokers run, including those that are
// stopped in the original. It elects its own controller.
//
// The fork has the settings of the original, and opts change them. See From for options that cannot change. Fault rules
// are not copied. The fork has the same kinds of listeners: on free ports, or inside testing/synctest in memory. If opts
// add listeners, it has only those. If the original has a Dir, the fork gets a copy of that directory beside it until
// the test ends. The option Dir chooses another place.
//
// If the fork fails, the test fails. The fork closes when the test ends, and reports a failed test as with [Start].
func (k *Cluster) Fork(tb TB, opts ...Option) *Cluster {
	tb.Helper()
	s := NewSettings(append(append([]Option{k.inherit}, opts...), k.listenAlike)...)
	if s.Dir != "" && s.MemoryLimit == k.settings.MemoryLimit {
		s.MemoryLimit = 0 // the inherited limit was for data in memory
	}
	copied, err := k.copy(context.Background(), s.Dir)
	if err != nil {
		tb.Fatalf("fakebroker.Fork: %v", err)
		return nil
	}
	if copied.temporary {
		tb.Cleanup(func() { _ = copied.remove() }) // after the fork has closed
	}
	s.from = copied
	if copied.dirs != nil {
		s.Dir = copied.dirs[0]
	}
	k.leaveReportTo(tb)
	return startFor(tb, s, true)
}

// inherit is an Option that copies this cluster's settings, except those that its data already holds.
func (k *Cluster) inherit(s *Settings) {
	*s = *k.settings
	s.Properties, s.Users = maps.Clone(s.Properties), maps.Clone(s.Users)
	s.Features = make(map[string]int16)
	s.Topics = nil
	s.ClusterID = ""
	s.Dir = ""
	s.MoreDirs = nil
	s.Listeners = nil
	s.controller = nil
	s.lab.Disk = nil
	s.BrokerProperties = maps.Clone(s.BrokerProperties)
	for id, own := range s.BrokerProperties {
		s.BrokerProperties[id] = maps.Clone(own)
	}
	s.SuperUsers = slices.Clone(s.SuperUsers)
	s.Quotas = nil
	s.GroupConfigs = nil
	if s.ACLs != nil {
		s.ACLs = acl.Rules{} // keep the authorizer on; the rules are in the data
	}
}

// listenAlike is an Option that copies this cluster's listeners to free ports, unless s has listeners.
func (k *Cluster) listenAlike(s *Settings) {
	if len(s.Listeners) > 0 {
		return
	}
	s.Listeners = slices.Clone(k.settings.Listeners)
	for i := range s.Listeners {
		switch l := &s.Listeners[i]; {
		case l.Addr == "":
		case network.InBubble(): // a socket would stop virtual time
			l.Addr, l.Advertised = "", ""
		default:
			l.Addr, l.Advertised = anyPort(l.Addr), anyPort(l.Advertised)
		}
	}
}

func anyPort(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return net.JoinHostPort(host, "0")
}
