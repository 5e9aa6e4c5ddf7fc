package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// standalone stands in for the member of a consumer with manually assigned partitions and a group.id. It commits
// offsets without joining the group. Add and Remove start and end claims in the same steps as a rebalance.
type standalone struct {
	g *Group

	// These are protected by Group.mu.
	next   map[TopicPartition]*Claim // partitions that were added again while being removed
	closed bool                      // no more claims may start

	mu    sync.Mutex
	queue []queuedCommit // commits that are not sent yet
	busy  bool           // a goroutine is sending them
}

// queuedCommit is one queued call of CommitAsync.
type queuedCommit struct {
	offsets map[TopicPartition]Offset
	done    func(error)
	repeats bool // it only keeps the offsets from expiring, which a group with members does by itself
}

// errRemoved is the cause of a handler's context after Remove took its partition away.
var errRemoved error = removedError{}

type removedError struct{}

func (removedError) Error() string { return "the partition was removed from this consumer" }

// Is matches ErrRevoked, because handlers must react as they do to a revocation.
func (removedError) Is(target error) bool { return target == groupmember.ErrRevoked }

// assignManually makes claims for the partitions that are not being read yet. It returns those that may start now. The
// others wait until their predecessor is released.
func (s *standalone) assignManually(list []machine.Added) (begun []*Claim) {
	g := s.g
	var names []string
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, a := range list {
		old := g.claims[a.TopicPartition]
		beingRead := old != nil && !old.revoked()
		if s.closed || s.next[a.TopicPartition] != nil || beingRead {
			continue
		}
		cl := newClaim(g, a.TopicPartition, context.Background())
		cl.start = a.Start
		if !g.starter.origins.Knows(a.Topic) && a.Start.IsZero() {
			names = append(names, a.Topic)
		}
		if old != nil {
			s.next[a.TopicPartition] = cl
			continue
		}
		g.claims[a.TopicPartition] = cl
		g.keeper.owe(a.TopicPartition)
		begun = append(begun, cl)
	}

	if len(names) > 0 {
		g.starter.subscribing(names)
	}
	return begun
}

// assignSuccessors returns the claims that have waited for the release of these partitions, and may start now.
func (s *standalone) assignSuccessors(parts []TopicPartition) (begun []*Claim) {
	g := s.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range parts {
		if cl := s.next[tp]; cl != nil && g.claims[tp] == nil {
			delete(s.next, tp)
			g.claims[tp] = cl
			g.keeper.owe(tp)
			begun = append(begun, cl)
		}
	}
	return begun
}

// unassign drops the successors of manually assigned partitions, and returns the partitions that are yet to be revoked.
// With all, it does so for every partition, and no claim starts afterwards.
func (s *standalone) unassign(list []TopicPartition, all bool) (parts []TopicPartition) {
	g := s.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if all {
		s.closed = true
		clear(s.next)
		list = slices.Collect(maps.Keys(g.claims))
	}
	for _, tp := range list {
		delete(s.next, tp)
		if cl := g.claims[tp]; cl != nil && !cl.revoked() {
			parts = append(parts, tp)
		}
	}
	return parts
}

// repeatGrace is how long Close waits for a repeated commit. A short job has to get it through, but nothing is lost
// at once if it fails.
const repeatGrace = time.Second

// shutDown drains, commits and ends all claims. It gives up when ctx ends, or if an earlier call has given up.
func (s *standalone) shutDown(ctx context.Context) error {
	g := s.g
	parts := s.unassign(nil, true)
	if len(parts) > 0 && ctx.Err() == nil {
		g.revoke(parts, fetch.ErrClosed, func() {})
	}
	if !g.waitUntil(ctx, func() bool { return len(g.claims) == 0 || g.closed }) {
		return fmt.Errorf("consumer: group %q: closed with %d partitions not given up: %w",
			g.Config.ID, g.countClaims(), context.Cause(ctx))
	}

	ctx, cancel := context.WithTimeout(ctx, repeatGrace)
	defer cancel()
	_ = g.commit(ctx, nil)
	return nil
}

// Commit is like groupmember.Member.Commit.
func (s *standalone) Commit(ctx context.Context, offsets map[TopicPartition]Offset) error {
	return s.g.commit(ctx, offsets)
}

// SendingOffsets implements groupmember/seam.SendingOffsets without a membership.
func (s *standalone) SendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	return s.g.sendingOffsets(group, offsets)
}

// commitAsync queues a commit. done runs in a goroutine of the consumer, or in the caller's if the consumer is closed.
func (s *standalone) commitAsync(c queuedCommit) {
	s.mu.Lock()
	s.queue = append(s.queue, c)
	start := !s.busy
	s.busy = true
	s.mu.Unlock()

	if start && !s.g.work.Go(s.sendQueued) { // ends when the queue is empty; g.ctx cancels its requests
		s.sendQueued() // g.ctx has ended, so this only reports the error
	}
}

// takeQueued returns the first commits that can share a request. An offset of a deleted topic and one of its successor
// cannot: the earlier would get the result of the later.
func (s *standalone) takeQueued() []queuedCommit {
	s.mu.Lock()
	defer s.mu.Unlock()
	topics := map[TopicPartition]wire.UUID{}
	for i, c := range s.queue {
		for tp, o := range c.offsets {
			if id, seen := topics[tp]; seen && id != o.TopicID() {
				list := s.queue[:i]
				s.queue = s.queue[i:]
				return list
			}
			topics[tp] = o.TopicID()
		}
	}

	list := s.queue
	s.queue, s.busy = nil, len(list) > 0
	return list
}

// sendQueued sends the queued commits. Those that wait together share a request, in which the last offset wins.
func (s *standalone) sendQueued() {
	meter := seam.MeterOf(s.g.Config.Client)
	for list := s.takeQueued(); len(list) > 0; list = s.takeQueued() {
		all, began := map[TopicPartition]Offset{}, time.Now()
		for _, c := range list {
			maps.Copy(all, c.offsets)
		}
		failed, resent := s.commit(maps.Clone(all))
		if resent || len(failed) > 0 {
			s.g.doubt(all)
		}

		for _, c := range list {
			var errs []error
			for _, tp := range slices.SortedFunc(maps.Keys(c.offsets), TopicPartition.Compare) {
				if err := failed[tp]; err != nil && !slices.Contains(errs, err) {
					errs = append(errs, err)
				}
			}
			err := errors.Join(errs...)
			switch {
			case c.repeats && errors.Is(err, ErrGroupInUse):
			case err != nil:
				meter.CommitErrors.Add(1)
			case len(c.offsets) > 0:
				meter.Commits.Add(1)
				meter.CommitLatency.Add(time.Since(began))
			}
			c.done(err)
		}
	}
}

// commit commits offsets, and retries retriable errors until default.api.timeout.ms. It empties rest, and returns the
// errors of the partitions that have failed, and whether a request was sent more than once.
func (s *standalone) commit(rest map[TopicPartition]Offset) (failed map[TopicPartition]error, resent bool) {
	cfg := &s.g.Config
	ctx, cancel := s.g.withAPITimeout(s.g.ctx)
	defer cancel()

	failed, began := map[TopicPartition]error{}, time.Now()
	for attempt := 1; len(rest) > 0; attempt++ {
		send := s.withTopicIDs(rest, failed)
		if len(send) == 0 {
			break
		}
		outcome, twice, whole := offsets.CommitWatched(ctx, cfg.Client, cfg.ID, offsets.Nobody, send)
		resent = resent || twice
		var again *client.OpError
		for _, tp := range slices.SortedFunc(maps.Keys(outcome), TopicPartition.Compare) {
			err := outcome[tp]
			switch {
			case offsets.Again(err):
				again = cmp.Or(again, commitError(tp, err))
				continue
			case errors.Is(err, errcode.UnknownMemberId): // the same for all partitions
				whole = cmp.Or(whole, s.inUse(tp, err))
				continue
			case errors.Is(err, errcode.GroupAuthorizationFailed):
				failed[tp] = commitError(tp, fmt.Errorf("group %q: %w", s.g.Config.ID, err))
			case err != nil:
				failed[tp] = commitError(tp, err)
			}
			delete(rest, tp)
		}

		if again != nil && whole == nil && wait.Sleep(ctx, cfg.Client.Config().RetryBackoff) != nil {
			again.Attempts, again.Elapsed = attempt, time.Since(began)
			again.Err = fmt.Errorf("%w: %w", context.Cause(ctx), again.Err)
			whole = again
		}
		if whole != nil {
			for tp := range rest {
				failed[tp] = whole
			}
			break
		}
	}
	return failed, resent
}

// withTopicIDs returns offsets as a request needs them. If a topic was deleted and created again since its offset was
// read, that offset moves from rest to failed.
func (s *standalone) withTopicIDs(rest map[TopicPartition]Offset,
	failed map[TopicPartition]error) map[TopicPartition]offsets.Offset {
	topology, send := s.g.Config.Client.Topology(), map[TopicPartition]offsets.Offset{}
	for tp, o := range rest {
		var now wire.UUID
		if t := topology.Topic(tp.Topic); t != nil {
			now = t.ID
		}
		read := cmp.Or(o.TopicID(), s.g.topicRead(tp), now)
		if !now.IsZero() && now != read {
			const text = "%w: the topic was deleted and created again since the offset was reached"
			failed[tp] = commitError(tp, fmt.Errorf(text, errcode.UnknownTopicId))
			delete(rest, tp)
			continue
		}
		send[tp] = offsets.Offset{At: o.At, Epoch: o.Epoch(), Metadata: o.Metadata, TopicID: read}
	}
	return send
}

func commitError(tp TopicPartition, err error) *client.OpError {
	return &client.OpError{Op: "OffsetCommit", Topic: tp.Topic, Partition: tp.Partition, Attempts: 1, Err: err}
}

func (s *standalone) inUse(tp TopicPartition, code error) error {
	e := commitError(tp, fmt.Errorf("%w: %w", ErrGroupInUse, code))
	e.Hint = fmt.Sprintf("members of group %q commit for it; give consumers that are assigned their partitions "+
		"a group.id of their own, or use Topics", s.g.Config.ID)
	return e
}
