package control

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// The calls in this file do now what a broker otherwise does after some time.

type groupRequest struct {
	Group string `json:"group" need:""`
}

func (s *session) rebalance(ctx context.Context, in groupRequest) error {
	return s.Cluster.ForceRebalance(ctx, in.Group)
}

type transactionRequest struct {
	ID string `json:"transactional_id" need:""`
}

// expire returns when consumers can read past the transaction. A new producer may have begun the next one by then.
func (s *session) expire(ctx context.Context, in transactionRequest) error {
	if err := s.Cluster.ExpireTransaction(ctx, in.ID); err != nil {
		return err
	}
	_, err := s.Cluster.AwaitTransaction(ctx, in.ID, func(t *fakebroker.Transaction) bool {
		return t.State != fakebroker.TransactionPrepareAbort
	})
	return err
}

type topicRequest struct {
	Topic string `json:"topic" need:""`
}

func maintain(work func(*fakebroker.Cluster, context.Context, string) error) action[topicRequest] {
	return func(s *session, ctx context.Context, in topicRequest) error {
		return work(s.Cluster, ctx, in.Topic)
	}
}

type skewRequest struct {
	Skew    millis  `json:"skew_ms" need:"" min:"-3e12" max:"3e12" doc:"How far the clock is ahead. 0 ends the skew."`
	Brokers []int32 `json:"brokers" doc:"The ids of brokers. Default: all."`
}

func (s *session) skew(_ context.Context, in skewRequest) error {
	ids, err := s.chosen(in.Brokers)
	if err == nil {
		err = s.Cluster.SkewClock(in.Skew.duration(), ids...)
	}
	return err
}
