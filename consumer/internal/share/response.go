package share

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A result is one partition of a ShareFetch or ShareAcknowledge response.
type result struct {
	id      wire.UUID
	index   int32
	refused error // error of the acknowledgements
	failed  error // error of the fetch
	Walk
}

// exchange sends a request and applies its response to the session. No lock is held.
func (s *session) exchange(req message.Request) {
	c, sent := s.c, time.Now()
	resp, err := s.send(req)
	var results []result
	var lock time.Duration
	if err == nil {
		results, lock, err = s.results(resp)
	}

	c.mu.Lock()
	defer c.unlock()
	if req.Key() == wire.KeyShareFetch {
		s.noteFetches(sent, results, err)
	}

	if err != nil {
		s.reset(err)
		s.backOff(client.TopicPartition{}, err)
		return
	}

	s.epoch = max(s.epoch+1, 1)
	if lock > 0 {
		c.lock = lock
	}
	if ack, ok := req.(*message.ShareAcknowledgeRequest); !ok {
		s.empty++
	} else if ack.ShareSessionEpoch < 0 {
		s.epoch = 0
	}

	failures := s.failures
	for _, r := range results {
		if i, ok := s.find(r.id, r.index); ok {
			s.settle(s.parts[i], sent, r.refused)
			s.addAcquired(s.parts[i], r)
		}
	}

	for _, p := range s.parts {
		if len(p.sent) > 0 {
			s.settle(p, sent, fmt.Errorf("%w: the reply leaves the partition out", client.ErrProtocol))
		}
	}
	if s.failures == failures || s.empty == 0 { // one failing partition must not slow the others down
		s.failures, s.rest = 0, time.Time{}
	}
}

// noteFetches records the result of a fetch at each partition. One that the response leaves out has no error.
func (s *session) noteFetches(sent time.Time, results []result, whole error) {
	failed := map[*partition]error{}
	for _, r := range results {
		if i, ok := s.find(r.id, r.index); ok && r.failed != nil {
			failed[s.parts[i]] = r.failed
		}
	}
	for _, p := range s.parts {
		p.noteFetch(sent, cmp.Or(whole, failed[p]))
	}
}

// results decodes a response. An error applies to the whole share session. No lock is held.
func (s *session) results(resp message.Response) (all []result, lock time.Duration, err error) {
	switch r := resp.(type) {
	case *message.ShareAcknowledgeResponse:
		lock, err = time.Duration(r.AcquisitionLockTimeoutMs)*time.Millisecond, brokerError(r.ErrorCode, r.ErrorMessage)
		for _, t := range r.Responses {
			for _, p := range t.Partitions {
				all = append(all, result{id: t.TopicId, index: p.PartitionIndex,
					refused: brokerError(p.ErrorCode, p.ErrorMessage)})
			}
		}
	case *message.ShareFetchResponse:
		lock, err = time.Duration(r.AcquisitionLockTimeoutMs)*time.Millisecond, brokerError(r.ErrorCode, r.ErrorMessage)
		until := time.Now().Add(lock)
		s.lookAhead(r)
		defer s.batches.Clear()
		for _, t := range r.Responses {
			for _, p := range t.Partitions {
				all = append(all, result{t.TopicId, p.PartitionIndex,
					brokerError(p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage),
					brokerError(p.ErrorCode, p.ErrorMessage), s.unpack(t.TopicId, &p, until)})
			}
		}
	}
	return all, lock, err
}

// brokerError combines an error code with the broker's message. It returns nil for no error.
func brokerError(number int16, text *string) error {
	code := errcode.Code(number)
	addsNothing := text == nil || *text == "" || *text == code.Text()
	if code == errcode.None || addsNothing {
		return code.Err()
	}
	return fmt.Errorf("%w: %s", code, *text)
}

// settle applies the result of the acknowledgements or renewals that were sent for a partition.
func (s *session) settle(p *partition, sent time.Time, refused error) {
	c, acks := s.c, p.sent
	p.sent = nil
	switch taken := errors.Is(refused, errcode.InvalidRecordState); {
	case len(acks) == 0:
	case acks[0].Kind == machine.Renew && refused == nil:
		p.Renewed(sent.Add(c.lock))
	case acks[0].Kind == machine.Renew && taken:
		acquisitions := p.Renewed(time.Time{})
		c.work.Go(func() { c.notRenewed(acquisitions, refused) }) // ends with one request
	case refused == nil:
		seam.MeterOf(c.cfg.Client).Commits.Add(1)
	case taken:
		c.unconfirmed(p, acks, fmt.Errorf("%w: %w", c.timedOut(), refused))
	default:
		for _, l := range p.Renewed(time.Time{}) {
			c.lose(l, lockLost{refused})
		}
		c.unconfirmed(p, acks, refused)
	}
}

// addAcquired queues the records that a response has acquired from a partition, and handles its fetch error.
func (s *session) addAcquired(p *partition, r result) {
	c := s.c
	if errors.Is(r.failed, errcode.NotLeaderOrFollower) { // acquisition locks do not survive a leader change
		for l := range p.All {
			c.lose(l, lockLost{r.failed})
		}
	}
	if r.failed != nil {
		s.backOff(p.TopicPartition, r.failed)
	}
	for _, a := range r.acks {
		p.Say(a)
		s.scheduleAck(time.Now(), a.Kind)
		if a.Kind == machine.Release { // each further fetch would raise the batch's delivery count, up to the limit
			unread := c.cfg.Corrupt(p.TopicPartition, a.First, a.Last+1, r.unread)
			c.corrupt = c.corrupt || c.err == nil // fail keeps the first error
			c.fail(fmt.Errorf("share group %s: %w; they are released for other members", c.cfg.Group, unread))
		}
	}
	if len(r.acquisitions) == 0 {
		return
	}
	for _, stale := range p.Add(r.acquisitions) {
		c.lose(stale, lockLost{errors.New("the broker has delivered the record again")})
	}
	for i := range r.acquisitions {
		if l := &r.acquisitions[i]; Count(l) >= suspectDeliveries {
			c.suspects = append(c.suspects, l)
		}
	}

	meter := seam.MeterOf(c.cfg.Client)
	meter.FetchedRecords.Add(int64(len(r.acquisitions)))
	meter.Topic(p.Topic, c.cfg.Group).FetchedRecords.Add(int64(len(r.acquisitions)))
	s.empty, p.deliveredAt = 0, time.Now()
	c.ready = append(c.ready, r.fetchedSet)
	c.waiting += len(r.acquisitions)
	c.watchLocks(r.acquisitions[0].Until.Add(-c.lock / 2))
	c.changed.Notify()
}

// backOff delays the next fetch after a failure, or ends the loops if no retry can help.
func (s *session) backOff(tp client.TopicPartition, err error) {
	c, of := s.c, s.c.cfg.Client.Config()
	switch {
	case c.closing:
		return
	case errors.Is(err, client.ErrUnsupportedVersion), errors.Is(err, errcode.UnsupportedVersion):
		c.fail(fmt.Errorf("share group %s needs Apache Kafka 4.2 and share.version 1 (dead letters 2): %w",
			c.cfg.Group, err))
	case errors.Is(err, errcode.TopicAuthorizationFailed) && len(c.cfg.Subscribed.Load().Topics) == 1:
		// With other topics this is a wait. Each restart would cost their buffered records a delivery.
		c.fail(fmt.Errorf("share group %s: the principal needs Read on the topic %s: %w", c.cfg.Group, tp.Topic, err))
	case errors.Is(err, errcode.GroupAuthorizationFailed):
		c.fail(fmt.Errorf("share group %s: the principal needs Read on the group: %w", c.cfg.Group, err))
	}

	s.failures++
	delays := backoff.Exponential{First: of.RetryBackoff, Most: of.RetryBackoffMax}
	s.rest = time.Now().Add(wait.Backoff(delays, s.failures, of.Seed))
	seam.MeterOf(c.cfg.Client).FetchErrors.Add(1)
	c.cfg.Note(machine.NoticeRetrying, tp, "share group "+c.cfg.Group, err)
	c.cfg.Client.RefreshMetadata() // the leader may have moved
}
