//go:build explore

package sdk

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// withProfile gives every fourth seed an older release or a hosted service, and takes out the options that it lacks.
// The profile has a random stream of its own, so a new profile does not change the programs of the other seeds.
func (s setup) withProfile(seed uint64) setup {
	s.Quiet = seed%23 == 3
	if seed%4 != 0 {
		return s
	}
	d := dice{Rand: rand.New(rand.NewPCG(seed, 1))}
	names := profile.Names()
	services := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Contains(name, ".") })
	s.Profile, s.OldTxns = pick(d, pick(d, names, services)...), false
	if s.Group == "consumer" && !s.serves(wire.KeyConsumerGroupHeartbeat, 1) || s.shares() &&
		!s.serves(wire.KeyShareFetch, 2) {
		s.Group = pick(d, "classic", "cooperative")
	}
	s.Static = s.Static && s.serves(wire.KeyJoinGroup, 5)
	return s
}

func (s setup) imitated() *profile.Profile {
	p, err := profile.Find(s.Profile)
	if err != nil {
		panic(err)
	}
	if p == nil {
		return &profile.Profile{}
	}
	return p
}

func (s setup) serves(key wire.Key, version int16) bool {
	versions := s.imitated().Versions
	most, served := versions[key]
	return versions == nil || served && most >= version
}

func (s setup) transacts() bool { return s.serves(wire.KeyEndTxn, 0) }

// compresses reports whether the brokers accept a codec.
func (s setup) compresses(codec producer.Codec) bool {
	if codec == producer.Zstd && !s.serves(wire.KeyProduce, 7) {
		return false
	}
	accepted := s.imitated().Codecs
	same := func(c compress.Codec) bool { return c.String() == string(codec) }
	return accepted == nil || slices.ContainsFunc(accepted, same)
}

// pipes reports whether Pipe works. A member needs brokers that check who commits (KIP-447).
func (s setup) pipes() bool {
	return s.transacts() && (!s.joins() || s.serves(wire.KeyTxnOffsetCommit, 3))
}

// supported returns a step without what the profile lacks; ok is false if nothing is left.
func (s setup) supported(st step) (_ step, ok bool) {
	st.Large = st.Large && s.imitated().MaxRequestBytes == 0
	switch st.Do {
	case "write":
		return st, st.How == "plain" || s.transacts()
	case "stream":
		if !s.serves(wire.KeyProduce, 8) && st.Invalid != "size" {
			st.Invalid = "" // older brokers do not name the record
		}
		return st, st.How != "commit" || s.transacts()
	case "send":
		return st, s.transacts() || !slices.Contains([]string{"commit", "abort", "journal.Do"}, st.How)
	case "quota":
		return st, s.serves(wire.KeyAlterClientQuotas, 0)
	case "recreate": // without topic ids in requests, no consumer can distinguish the new topic from the old one
		return st, st.Output || s.serves(wire.KeyFetch, 13) && (!s.commits() || s.serves(wire.KeyOffsetCommit, 10))
	}
	return st, true
}
