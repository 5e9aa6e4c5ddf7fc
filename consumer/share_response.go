package consumer

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A shareResult is one partition of a ShareFetch or ShareAcknowledge response.
type shareResult struct {
	id      wire.UUID
	index   int32
	refused error // error of the acknowledgements
	failed  error // error of the fetch
	walk
}

// exchange sends a request and applies its response to the session. No lock is held.
func (s *shareSession) exchange(req message.Request) {
	q, sent := s.q, time.Now()
	resp, err := s.send(req)
	var results []shareResult
	var lock time.Duration
	if err == nil {
		results, lock, err = s.results(resp)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil {
		s.reset(err)
		s.backOff(TopicPartition{}, err)
		return
	}
	s.epoch = max(s.epoch+1, 1)
	if lock > 0 {
		q.lock = lock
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

// results decodes a response. An error applies to the whole share session. No lock is held.
func (s *shareSession) results(resp message.Response) (all []shareResult, lock time.Duration, err error) {
	switch r := resp.(type) {
	case *message.ShareAcknowledgeResponse:
		lock, err = time.Duration(r.AcquisitionLockTimeoutMs)*time.Millisecond, brokerError(r.ErrorCode, r.ErrorMessage)
		for _, t := range r.Responses {
			for _, p := range t.Partitions {
				all = append(all, shareResult{id: t.TopicId, index: p.PartitionIndex, refused: brokerError(p.ErrorCode, p.ErrorMessage)})
			}
		}
	case *message.ShareFetchResponse:
		lock, err = time.Duration(r.AcquisitionLockTimeoutMs)*time.Millisecond, brokerError(r.ErrorCode, r.ErrorMessage)
		until := time.Now().Add(lock)
		for _, t := range r.Responses {
			for _, p := range t.Partitions {
				all = append(all, shareResult{t.TopicId, p.PartitionIndex, brokerError(p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage),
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
func (s *shareSession) settle(p *sharedPart, sent time.Time, refused error) {
	q, acks := s.q, p.sent
	p.sent = nil
	switch taken := errors.Is(refused, errcode.InvalidRecordState); {
	case len(acks) == 0:
	case acks[0].Kind == machine.Renew && refused == nil:
		p.Renewed(sent.Add(q.lock))
	case acks[0].Kind == machine.Renew && taken:
		acquisitions := p.Renewed(time.Time{})
		q.work.Go(func() { q.notRenewed(acquisitions, refused) }) // ends with one request
	case refused == nil:
		seam.MeterOf(q.c.cl).Commits.Add(1)
	case taken:
		q.unconfirmed(p, acks, fmt.Errorf("%w: %w", q.timedOut(), refused))
	default:
		for _, l := range p.Renewed(time.Time{}) {
			q.lose(l, lockLost{refused})
		}
		q.unconfirmed(p, acks, refused)
	}
}

// addAcquired queues the records that a response has acquired from a partition, and handles its fetch error.
func (s *shareSession) addAcquired(p *sharedPart, r shareResult) {
	q := s.q
	if errors.Is(r.failed, errcode.NotLeaderOrFollower) { // acquisition locks do not survive a leader change
		for l := range p.All {
			q.lose(l, lockLost{r.failed})
		}
	}
	if r.failed != nil {
		s.backOff(p.TopicPartition, r.failed)
	}
	for _, a := range r.acks {
		p.Say(a)
		s.scheduleAck(time.Now(), a.Kind)
		if a.Kind == machine.Release { // each further fetch would raise the batch's delivery count, up to the limit
			q.fail(fmt.Errorf("share group %s: %w; they are released for other members", q.group, &CorruptError{p.TopicPartition, a.First, a.Last + 1, r.unread}))
		}
	}
	if len(r.acquisitions) == 0 {
		return
	}
	for _, stale := range p.Add(r.acquisitions) {
		q.lose(stale, lockLost{errors.New("the broker has delivered the record again")})
	}
	seam.MeterOf(q.c.cl).FetchedRecords.Add(int64(len(r.acquisitions)))
	s.empty = 0
	q.ready = append(q.ready, r.fetchedSet)
	q.waiting += len(r.acquisitions)
	q.watchLocks(r.acquisitions[0].Until.Add(-q.lock / 2))
	q.changed.Notify()
}

// backOff delays the next fetch after a failure, or ends the loops if no retry can help.
func (s *shareSession) backOff(tp TopicPartition, err error) {
	q, of := s.q, s.q.c.cl.Config()
	switch {
	case q.closing:
		return
	case errors.Is(err, client.ErrUnsupportedVersion), errors.Is(err, errcode.UnsupportedVersion):
		q.fail(fmt.Errorf("share group %s needs Apache Kafka 4.2 and share.version 1 (dead letters 2): %w", q.group, err))
	case errors.Is(err, errcode.TopicAuthorizationFailed):
		q.fail(fmt.Errorf("share group %s: this principal needs READ on topic %s: %w", q.group, tp.Topic, err))
	case errors.Is(err, errcode.GroupAuthorizationFailed):
		q.fail(fmt.Errorf("share group %s: this principal needs READ on the group: %w", q.group, err))
	}
	s.failures++
	backoff := clientmachine.Backoff{First: of.RetryBackoff, Most: of.RetryBackoffMax}
	s.rest = time.Now().Add(wait.Backoff(backoff, s.failures, of.Seed))
	seam.MeterOf(q.c.cl).FetchErrors.Add(1)
	q.c.note(machine.NoticeRetrying, tp, "share group "+q.group, err)
	q.c.cl.RefreshMetadata() // the leader may have moved
	if s.failures >= 10 && s.warning.Due(time.Now(), time.Minute) {
		q.work.Go(func() { // ends at once; a logger may block, and the lock is held here
			q.c.cl.Logger().Warn("kafka consumer: cannot fetch for the share group; still retrying", "group", q.group, "broker", s.broker, "topic", tp.Topic, "error", err)
		})
	}
}
