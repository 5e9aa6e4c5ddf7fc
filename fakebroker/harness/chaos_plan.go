package harness

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// target is some requests, and what can happen to them.
type target struct {
	keys  []wire.Key
	most  int // faults in a plan
	burst int // the most requests that one fault hits
	kinds []faultKind
}

// targets are all that a plan of Chaos is drawn from. Any change gives each seed another plan.
type targets []target

// chaosTargets returns the targets for a cluster. Each error code is retriable, and one that Kafka sends for that API.
func chaosTargets(s *fakebroker.Settings) targets {
	on := func(keys ...wire.Key) []wire.Key { return keys }
	traffic := on(wire.KeyProduce, wire.KeyFetch)
	brief := []faultKind{dropConnection, loseResponse, shortDelay, late}
	refused := func(codes ...errcode.Code) []faultKind {
		return slices.Concat(brief, withCodes("Error", fault.Rule.Error, codes...))
	}
	applied := func(codes ...errcode.Code) []faultKind {
		return withCodes("ApplyThenError", fault.Rule.ApplyThenError, codes...)
	}

	produce := slices.Concat(
		refused(errcode.NotLeaderOrFollower, errcode.NotEnoughReplicas, errcode.KafkaStorageError,
			errcode.UnknownTopicOrPartition),
		applied(errcode.RequestTimedOut, errcode.NotEnoughReplicasAfterAppend, errcode.NotLeaderOrFollower))
	fetch := refused(errcode.NotLeaderOrFollower, errcode.KafkaStorageError, errcode.UnknownTopicOrPartition,
		errcode.FencedLeaderEpoch, errcode.UnknownLeaderEpoch)
	coordinator := refused(errcode.NotCoordinator, errcode.CoordinatorNotAvailable)
	commit := slices.Concat(coordinator, applied(errcode.NotCoordinator, errcode.CoordinatorNotAvailable))
	outages := faultsOfOne
	if s.Brokers > 1 {
		outages = faultsOfSeveral
	}

	return targets{
		{on(wire.KeyProduce), 16, 5, produce},
		{on(wire.KeyFetch), 12, 5, fetch},
		{on(wire.KeyMetadata), 3, 2, refused(errcode.LeaderNotAvailable)},
		{on(wire.KeyListOffsets), 1, 2, refused(errcode.NotLeaderOrFollower, errcode.OffsetNotAvailable)},
		{on(wire.KeyInitProducerId), 1, 2, refused(errcode.CoordinatorLoadInProgress)},
		{on(wire.KeyFindCoordinator), 1, 2, refused(errcode.CoordinatorNotAvailable)},
		{on(wire.KeyJoinGroup, wire.KeySyncGroup, wire.KeyOffsetFetch), 2, 2, coordinator},
		{on(wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat), 2, 2, coordinator},
		{on(wire.KeyOffsetCommit, wire.KeyTxnOffsetCommit, wire.KeyEndTxn), 3, 2, commit},
		{traffic, 4, 1, leaderMoves(s)},
		{traffic, 2, 1, []faultKind{slowLink(30), slowLink(100), slowLink(400)}},
		{traffic, 2, 1, slices.Concat(outages, []faultKind{longDelay, slowDisk})},
	}
}

func (all targets) kinds() (kinds []faultKind) {
	for _, t := range all {
		kinds = append(kinds, t.kinds...)
	}
	return kinds
}

// draw returns the faults of one run. Each target gets only a few of its kinds, because a bug often needs the same
// fault twice, and another kind in between would hide it.
func (all targets) draw(r *rand.Rand) (faults []plannedFault) {
	for _, t := range all {
		if len(t.kinds) == 0 {
			continue
		}
		chosen := r.Perm(len(t.kinds))[:min(1+r.IntN(4), len(t.kinds))]
		for range r.IntN(t.most + 1) {
			kind := t.kinds[chosen[r.IntN(len(chosen))]]
			p := plannedFault{Keys: t.keys, Kind: kind.code, Times: 1 + r.IntN(1+r.IntN(t.burst))}
			if r.IntN(10) > 0 { // the others are there from the start, for the requests that a client sends only then
				p.At = time.Duration(r.Int64N(chaosLength.Milliseconds())) * time.Millisecond
			}
			faults = append(faults, p)
		}
	}
	slices.SortStableFunc(faults, func(a, b plannedFault) int { return cmp.Compare(a.At, b.At) })
	return faults
}

func withCodes(method string, fail func(fault.Rule, errcode.Code) fault.Rule, codes ...errcode.Code) []faultKind {
	var kinds []faultKind
	for _, code := range codes {
		name := ""
		for word := range strings.SplitSeq(code.Name(), "_") {
			name += word[:1] + strings.ToLower(word[1:])
		}
		do := func(at fault.Rule) fault.Rule { return fail(at, code) }
		kinds = append(kinds, atRequest(method+"(errcode."+name+")", do))
	}
	return kinds
}

// slowLink delays all traffic of the clients for ten seconds, so that they have several requests in flight.
func slowLink(ms time.Duration) faultKind {
	const code = "OnArrival(func(fault.Point) { " +
		"time.AfterFunc(10*time.Second, k.Net().Delay(%d*time.Millisecond, fakebroker.Clients).Heal) })"
	return faultKind{fmt.Sprintf(code, ms), func(_ context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) {
			time.AfterFunc(10*time.Second, k.Net().Delay(ms*time.Millisecond, fakebroker.Clients).Heal)
		})
	}}
}

// leaderMoves returns a kind for each partition, which makes the next broker its leader if that one is in sync.
func leaderMoves(s *fakebroker.Settings) (kinds []faultKind) {
	const code = "OnArrival(func(fault.Point) { k.MoveLeader(ctx, %q, %d, k.Leader(%[1]q, %[2]d)%%%d+1) })"
	brokers := int32(s.Brokers)
	if brokers < 2 {
		return nil
	}
	for _, topic := range s.Topics {
		for p := range int32(topic.Partitions) {
			do := func(ctx context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule {
				return at.OnArrival(func(fault.Point) {
					_ = k.MoveLeader(ctx, topic.Name, p, k.Leader(topic.Name, p)%brokers+1)
				})
			}
			kinds = append(kinds, faultKind{fmt.Sprintf(code, topic.Name, p, brokers), do})
		}
	}
	return kinds
}
