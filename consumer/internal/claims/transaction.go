package claims

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A transaction is one commit of a sender: offsets, the output below them, and the claims that both belong to.
type transaction struct {
	g       *Group
	parts   []transactionPart
	offsets map[TopicPartition]Offset
	topics  []string // of the output
	cut     bool     // ready output has not fitted
}

type transactionPart struct {
	of     *TopicGeneration
	held   *Held
	commit commits.Commit
	list   *aside.List // of which commit has the remainder
	output []*output.Output
}

// choose returns the next transaction, with about room bytes at most.
func (s *sender) choose(room int64) *transaction {
	g := s.g
	x := &transaction{g: g, offsets: map[TopicPartition]Offset{}}
	g.mu.Lock()
	defer g.mu.Unlock()
	s.count++
	claims := slices.DeleteFunc(g.sorted(), func(cl *Claim) bool { return cl.Held == nil })
	slices.SortStableFunc(claims, func(a, b *Claim) int { return cmp.Compare(a.rank(), b.rank()) })

	for _, cl := range claims {
		cl.seal()
		// Handlers continue meanwhile. The frontier fits the output only if none was added while it was read.
		before := cl.Held.readied()
		now := cl.progress()
		if cl.transactionErr() != nil {
			continue
		}

		part := transactionPart{of: cl.topicGeneration, held: cl.Held}
		taken := commits.Taken{Next: nowhere}
		cl.Held.update(func(p *output.Partition) {
			part.output, room = p.Take(room)
			taken.UpToDone = p.AllTaken() && p.Readied() == before
			x.cut = x.cut || p.Ready()
			now.List, part.list = p.List(), p.List()
		})
		if n := len(part.output); n > 0 {
			taken.Next, taken.List = part.output[n-1].Next, part.output[n-1].List
			part.list = taken.List
			cl.Held.servedIn = s.count
		}
		part.commit = cl.commits().InTransaction(now, taken)
		if part.commit.Reason != commits.None {
			x.add(part)
		}
	}
	return x
}

// rank orders the claims for the room of a transaction: first those that a rebalance waits for, then round robin. g.mu
// is held.
func (cl *Claim) rank() uint64 {
	if cl.revoked() {
		return 0
	}
	return cl.Held.servedIn + 1
}

// add adds a claim's part. g.mu is held.
func (x *transaction) add(part transactionPart) {
	if part.commit.Reason != commits.Repeat {
		part.commit.Offset = part.commit.Offset.WithTopicID(part.of.TopicID)
		part.of.commits().Queued()
		part.held.sent = part.commit.Offset.At
	}
	for _, o := range part.output {
		for _, topic := range o.Topics {
			if at, found := slices.BinarySearch(x.topics, topic); !found {
				x.topics = slices.Insert(x.topics, at, topic)
			}
		}
	}
	x.parts = append(x.parts, part)
	x.offsets[part.of.TopicPartition] = part.commit.Offset
}

// transactionErr returns why no transaction may have an offset of the claim, or nil. g.mu is held.
func (cl *Claim) transactionErr() error {
	topic := cl.Group.Config.Client.Topology().Topic(cl.Topic)
	switch {
	case !cl.alive():
		return cmp.Or(cl.goneErr(), groupmember.ErrLost)
	case cl.outdated():
		return machine.ErrTopicReplaced
	case topic != nil && topic.Err == errcode.UnknownTopicOrPartition: // it would fail the offsets of the other topics
		return topic.Err
	}
	return nil
}

// owesTransaction reports whether the sender has yet to commit something for the claim. g.mu is held.
func (cl *Claim) owesTransaction() bool {
	if cl.Held == nil {
		return false
	}
	cl.seal()
	if cl.Held.stands() {
		return false
	}
	now := cl.progress()
	now.List = cl.Held.List()
	next := cl.commits().InTransaction(now, commits.Taken{Next: nowhere, UpToDone: true})
	return cl.transactionErr() == nil && (next.Reason != commits.None || cl.Held.awaitsCommit())
}

func (x *transaction) hasOutput() bool { return len(x.topics) > 0 }

// visit calls f for the output of each partition, in the order in which it became ready, until f returns false. index
// counts the records of one Output.
func (x *transaction) visit(f func(in input, r *producer.Record, index int) bool) {
	var reader output.Reader
	for i := range x.parts {
		part := &x.parts[i]
		for _, o := range part.output {
			reader.Open(o)
			for index := 0; reader.Next(); index++ {
				if !f(input{part, o, reader.Input}, &reader.Record, index) {
					return
				}
			}
		}
	}
}

// records implements Records.
func (x *transaction) records(yield func(r *producer.Record, ack *producer.Ack, large bool) bool) {
	x.visit(func(in input, r *producer.Record, index int) bool {
		var ack *producer.Ack
		if observers := in.out.Observers; observers != nil && index < len(observers.Acks) {
			ack = &observers.Acks[index]
		}
		return yield(r, ack, in.out.Large)
	})
}

// owner returns the generation that fences the transaction, or an error if one of its claims is gone.
func (x *transaction) owner() (groupmember.Generation, error) {
	g := x.g
	generation := g.generation() // before the claims, for the reason given in TxnOffsets.Portion
	if generation.ID < 0 && !g.Manual() {
		// The coordinator would take the offsets for those of no member, and check nothing.
		return generation, fmt.Errorf("consumer: the member is not in group %q: %w", g.Config.ID, groupmember.ErrLost)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, part := range x.parts {
		err := cmp.Or(part.of.transactionErr(), context.Cause(g.ctx))
		if err == nil && part.of.topicGeneration != part.of {
			err = machine.ErrTopicReplaced
		}
		if err != nil {
			return generation, fmt.Errorf("consumer: %s cannot be committed for group %q: %w", part.of.TopicPartition, g.Config.ID, err)
		}
	}
	return generation, nil
}

// committed frees the output, and records the offsets. The observers come first, so that a caller of flush finds the
// dead letters counted.
func (x *transaction) committed() (freed int64) {
	for _, part := range x.parts {
		notify(part.output, nil)
	}

	x.g.mu.Lock()
	defer x.g.mu.Unlock()
	for _, part := range x.parts {
		part.held.update(func(p *output.Partition) { freed += p.Committed() })
		if cl := part.of.Claim; cl.topicGeneration == part.of && cl.alive() {
			cl.commits().StoredInTransaction(part.commit, cl.progress)
		}
	}
	x.g.changed.Notify()
	x.g.Config.Driver.WakeReader() // UntilEnd waits for the commit
	return freed
}

// failed returns the output to its claims, for the next transaction. No handler is called again.
func (x *transaction) failed() {
	x.g.mu.Lock()
	defer x.g.mu.Unlock()
	for _, part := range x.parts {
		part.of.commits().TransactionAborted()
		part.held.update(func(p *output.Partition) {
			if !p.Aborted() {
				Discard(part.output...)
			}
		})
	}
	x.g.changed.Notify()
}

// destination returns a topic of the output, and the names of a few of its leaders.
func (x *transaction) destination() (topic, brokers string) {
	const few = 5
	topic = x.topics[0]
	cl := x.g.Config.Client
	var names []string
	if known := cl.Topology().Topic(topic); known != nil {
		for _, p := range known.Partitions {
			if name := cl.BrokerName(p.Leader); p.Leader >= 0 && len(names) < few && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return topic, strings.Join(names, ", ")
}
