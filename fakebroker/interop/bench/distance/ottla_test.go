package distance

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func (w *world) producer() *producer.Producer {
	p, err := producer.New(w.ottla(), w.ourOptions...)
	require.NoError(w.t, err)
	return p
}

func (w *world) member(more ...consumer.Option) *consumer.Consumer {
	more = append(more, consumer.Group(w.in), consumer.Topics(w.in), consumer.From(consumer.Earliest))
	c, err := consumer.New(w.ottla(), more...)
	require.NoError(w.t, err)
	return c
}

// submit writes n records, and counts their results.
func (w *world) submit(n int, got *results) error {
	p := w.producer()
	done := func(_ producer.Ack, err error) { got.add(err) }
	for i := range n {
		err := p.Submit(w.ctx, producer.Record{Topic: w.in, Key: key(i), Value: value}, done)
		if err != nil {
			got.add(err)
		}
	}
	return p.Flush(w.ctx)
}

func ourSubmit(w *world, n int) error {
	var got results
	err := w.submit(n, &got)
	return errors.Join(err, got.check(n))
}

func ourSend(w *world, n int) error {
	p := w.producer()
	return fromCallers(n, func(i int) error {
		_, err := p.Send(w.ctx, producer.Record{Topic: w.in, Key: key(i), Value: value})
		return err
	})
}

func ourLoop(w *world, n int) error {
	for _, err := range w.member().Records(w.ctx) {
		n--
		if err != nil || n == 0 {
			return err
		}
	}
	return fmt.Errorf("%d records are missing", n)
}

// until runs a loop until it closes reached. The loop ends when the world closes, which is not measured.
func (w *world) until(reached <-chan struct{}, loop func(context.Context) error) error {
	ctx, cancel := context.WithCancel(w.ctx)
	var err error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = loop(ctx)
	}()
	w.closers = append(w.closers, func() {
		cancel()
		<-ended
	})
	select {
	case <-reached:
		return nil
	case <-ended:
		return fmt.Errorf("ended before the last record: %v", err)
	}
}

func ourRun(w *world, n int) error {
	var seen atomic.Int64
	all := make(chan struct{})
	handle := func(context.Context, consumer.Record) error {
		now := seen.Add(1)
		if now == int64(n) {
			close(all)
		}
		return nil
	}
	c := w.member()
	return w.until(all, func(ctx context.Context) error { return c.Run(ctx, handle) })
}

func ourPipe(w *world, n int) error {
	c := w.member(consumer.Isolation(consumer.ReadCommitted))
	s, err := txn.New(w.ctx, w.ottla(), w.in)
	if err != nil {
		return err
	}

	// Like franz-go's loop, the pipe commits right after the last record. The end of its ctx makes it do so.
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	left := n // without those of the open transaction
	forward := func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		left--
		if left == 0 {
			defer cancel()
		}
		return tx.Submit(ctx, r.Forward(w.out), nil)
	}
	err = s.Pipe(ctx, c, forward, txn.OnCommit(func(int) { n = left }), txn.OnAbort(func(error) { left = n }))
	if n > 0 {
		return fmt.Errorf("%d records are not committed: %w", n, err)
	}
	return nil
}

func ourTransactions(w *world, n int) error {
	s, err := txn.New(w.ctx, w.ottla(), w.in)
	for i := 0; i < n && err == nil; i++ {
		err = s.Do(w.ctx, func(ctx context.Context, tx *txn.Tx) error {
			return tx.Submit(ctx, producer.Record{Topic: w.out, Key: key(i), Value: value}, nil)
		})
	}
	return err
}

func ourLag(w *world, n int) error {
	lags, err := admin.New(w.ottla()).Lag(w.ctx, w.groups(n)...)
	if err != nil {
		return err
	}
	for _, g := range lags {
		if len(g.Partitions) == 1 {
			n--
		}
	}
	if n != 0 {
		return fmt.Errorf("%d groups have no lag", n)
	}
	return nil
}
