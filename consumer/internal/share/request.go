package share

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (s *session) acknowledge(epoch int32, renew bool) message.Request {
	req := message.NewShareAcknowledgeRequest()
	req.GroupId = &s.c.cfg.Group
	req.MemberId = new(s.c.member.ID())
	req.ShareSessionEpoch = epoch
	req.IsRenewAck = renew
	for _, p := range s.parts {
		if len(p.sent) == 0 {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicId != p.id {
			req.Topics = append(req.Topics, message.AcknowledgeTopic{TopicId: p.id})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, message.AcknowledgePartition{PartitionIndex: p.Partition,
			AcknowledgementBatches: ackBatches[message.ShareAcknowledgeRequestAcknowledgementBatch](p.sent)})
	}
	return req
}

func ackBatches[T message.ShareAcknowledgeRequestAcknowledgementBatch | message.ShareFetchRequestAcknowledgementBatch](list []machine.Answer) []T {
	out := make([]T, len(list))
	for i, a := range list {
		out[i] = T{FirstOffset: a.First, LastOffset: a.Last, AcknowledgeTypes: []int8{int8(a.Kind)}}
	}
	return out
}

func (s *session) fetch(maxRecords int, fast, hasAcks bool) message.Request {
	cfg := &s.c.cfg
	req := message.NewShareFetchRequest()
	req.GroupId = &s.c.cfg.Group
	req.MemberId = new(s.c.member.ID())
	req.ShareSessionEpoch = s.epoch
	req.MaxWaitMs, req.MinBytes = int32(s.maxWait(hasAcks).Milliseconds()), int32(cfg.MinBytes)
	req.MaxBytes = s.maxBytes()
	req.MaxRecords, req.BatchSize = int32(maxRecords), int32(maxRecords)
	if mode := cfg.AcquireMode; mode == "record_limit" || (mode == "auto" && !fast) {
		req.ShareAcquireMode = 1
	}

	for _, p := range s.parts {
		if len(p.sent) > 0 || (p.wanted && !p.known) {
			if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicId != p.id {
				req.Topics = append(req.Topics, message.ShareFetchRequestFetchTopic{TopicId: p.id})
			}
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions = append(t.Partitions, message.ShareFetchRequestFetchPartition{PartitionIndex: p.Partition,
				AcknowledgementBatches: ackBatches[message.ShareFetchRequestAcknowledgementBatch](p.sent)})
			p.known = true
		}
		if p.known && !p.wanted {
			req.ForgottenTopicsData = append(req.ForgottenTopicsData,
				message.ShareFetchRequestForgottenTopic{TopicId: p.id, Partitions: []int32{p.Partition}})
			p.known = false
		}
	}
	return req
}

// maxBytes returns the MaxBytes of the next ShareFetch. Its records are locked while they travel, so on a thin link it
// must be small. It never grows, since the number of records is the limit on a fast link.
func (s *session) maxBytes() int32 {
	cfg := &s.c.cfg
	limit := cfg.MaxBytes
	if cfg.FitMaxBytes {
		limit = min(limit, max(s.window.Size(limit), cfg.MinBytes))
	}
	return int32(limit)
}

// maxWait returns the MaxWaitMs of the next ShareFetch. Acknowledgements and renewals cannot be sent while a fetch
// waits. Yet the broker may need them before it can deliver more, because a partition has a limited number of locks. So
// while the member has records, the wait starts at 1 ms and doubles.
func (s *session) maxWait(hasAcks bool) time.Duration {
	most := min(s.c.cfg.MaxWait, s.c.lock/10)
	if hasAcks || slices.ContainsFunc(s.parts, func(p *partition) bool { return p.Len() > 0 }) {
		return backoff.Exponential{First: min(time.Millisecond, most), Most: most}.Exact(s.empty + 1)
	}
	return most
}

// send sends a request without retries, because a retry would need another session epoch.
func (s *session) send(req message.Request) (message.Response, error) {
	cfg := &s.c.cfg
	got := make(chan seam.Reply, 1)
	seam.Issue(cfg.Client, s.broker, s.c.lane, &seam.Call{Key: req.Key(), MinVersion: 2, Append: req.AppendTo,
		MaxResponse: cfg.MaxResponse, Timeout: cfg.MaxWait + cfg.Client.Config().RequestTimeout,
		Done: func(r seam.Reply) { got <- r }})
	select {
	case r := <-got:
		if r.Written {
			s.window = r.Window
		}
		if r.Err != nil {
			return nil, r.Err
		}
		if m := seam.MeterOf(cfg.Client); req.Key() == wire.KeyShareFetch {
			m.FetchLatency.Add(r.Latency)
			m.FetchedBytes.Add(int64(len(r.Body)))
		}
		return seam.Answer(req, r)
	case <-s.c.ctx.Done():
		return nil, fetch.ErrClosed
	}
}
