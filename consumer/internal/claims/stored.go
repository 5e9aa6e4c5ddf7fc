package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// This file starts claims at the offsets that the application stores. The fetcher checks them against the log.

// Stored is the consumer's type of that name, which documents it.
type Stored struct {
	Next    int64
	TopicID string
	Epoch   int32 // -1 if unknown
}

// IsEmpty reports whether the application has stored nothing.
func (s Stored) IsEmpty() bool { return s.Next == 0 && s.TopicID == "" }

// storedAtOnce is how many calls of StoredOffset run at once, so that a locked row delays no other partition.
const storedAtOnce = 8

// A storedError says why StoredOffset has given a claim no start.
type storedError struct{ cause error }

func (e storedError) Error() string { return "StoredOffset: " + e.cause.Error() }
func (e storedError) Unwrap() error { return e.cause }

func isStoredError(err error) bool { return errors.As(err, new(storedError)) }

// startStored makes one attempt to start claims at their stored offsets, or without one at Config.From.
func (s *starter) startStored(claims []*Claim) error {
	g := s.g
	g.Config.Driver.Connect(partitionsOf(claims))
	ctx, cancel := g.withAPITimeout(g.ctx)
	committed, err := g.lookUp(ctx, claims) // for their leader epochs
	cancel()
	if err != nil {
		return err
	}

	errs := make([]error, len(claims))
	unknown := make(chan *Claim, len(claims)) // those without a stored offset
	go func() {                               // ends with the application's function
		defer close(unknown)
		var calls sync.WaitGroup
		slots := make(chan struct{}, storedAtOnce)
		for i, cl := range claims {
			slots <- struct{}{}
			calls.Go(func() {
				defer func() { <-slots }()
				found, err := cl.startStored(committed[cl.TopicPartition])
				errs[i] = err
				if !found && err == nil {
					unknown <- cl
				}
			})
		}
		calls.Wait()
	}()

	var failed error
	for cl := range unknown {
		fresh, pending := []*Claim{cl}, map[TopicPartition]int64{}
		for range len(unknown) { // one lookup serves all that are known by now
			fresh = append(fresh, <-unknown)
		}
		for _, cl := range fresh {
			pending[cl.TopicPartition] = 0
		}
		ctx, cancel := g.withAPITimeout(g.ctx)
		failed = cmp.Or(failed, s.startWithoutOffset(ctx, fresh, pending))
		cancel()
	}
	return cmp.Or(failed, cmp.Or(errs...))
}

// startStored starts the claim if the application has an offset for it. committed is the group's offset. No lock is
// held.
func (cl *Claim) startStored(committed Offset) (found bool, err error) {
	g := cl.Group
	s, id, err := callStoredOffset(cl)
	found = err == nil && !s.IsEmpty()

	g.mu.Lock()
	defer g.mu.Unlock()
	if !cl.starting() {
		return true, nil
	}
	cl.startErr = nil
	if err != nil {
		cl.startErr = err
		return false, &client.OpError{Op: "start", Topic: cl.Topic, Partition: cl.Partition, Err: err}
	}
	if found {
		g.starter.lastRead[cl.TopicPartition], cl.StoredAtStart = lastTopic{id: id}, s.Next
		// The epoch lets the broker say whether the log was truncated. If the application has none, that of a later offset
		// does too: the group is often ahead, by a transaction marker or a dead letter.
		if s.Epoch < 0 && committed.At >= s.Next {
			s.Epoch = committed.Epoch()
		}
		cl.startReading(start{from: machine.AtPosition(position{Offset: s.Next, Epoch: s.Epoch}), committed: nowhere})
	}
	return found, nil
}

var errNoReturn = errors.New("it has ended its goroutine without returning")

// callStoredOffset calls the application, and checks the form of its result.
func callStoredOffset(cl *Claim) (s Stored, id wire.UUID, err error) {
	cfg := &cl.Group.Config
	ctx, cancel := cl.Group.withAPITimeout(cl.Group.ctx)
	defer cancel()
	defer context.AfterFunc(cl.Ending, cancel)()
	err = errNoReturn
	callBack(cfg, "StoredOffset", func() { s, err = cfg.StoredOffset(ctx, cl.TopicPartition) })

	switch {
	case err != nil, s.IsEmpty():
	case s.Next < 0:
		err = fmt.Errorf("its Next is %d: return the zero Stored if nothing is stored", s.Next)
	case s.TopicID != "":
		id, err = wire.ParseUUID(s.TopicID)
		if err != nil {
			err = fmt.Errorf("its TopicID is not from Record.TopicID: %w", err)
		}
	default:
		return s, id, checkNoTopicID(cl, s.Next)
	}
	if err != nil {
		err = storedError{err}
	}
	return s, id, err
}

// checkNoTopicID returns an error unless the brokers have no topic ids. An offset alone may be of a deleted topic.
func checkNoTopicID(cl *Claim, next int64) error {
	topic := cl.Group.Config.Client.Topology().Topic(cl.Topic)
	switch {
	case topic == nil || len(topic.Partitions) == 0:
		return fmt.Errorf("the id of its topic is not known: %w", machine.ErrNoLeader)
	case topic.ID.IsZero():
		return nil
	}
	return storedError{fmt.Errorf("offset %d has no TopicID, so it may be of a deleted topic: store Record.TopicID "+
		"with each offset; the topic's id is now %s", next, topic.ID)}
}

// stoppedAtStored reports whether the claim has stopped at its stored offset. The fetcher may have refused that, and then
// the group must not get it either. g.mu is held.
func (cl *Claim) stoppedAtStored() bool {
	cfg := &cl.Group.Config
	atStored := cfg.StoredOffset != nil && cl.deliveredEnd < 0
	return atStored && (cl.revoked() || cfg.Driver.Halted(cl.TopicPartition) != nil)
}
