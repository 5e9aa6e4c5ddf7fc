package distance

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// identify gets the producer id first. Several goroutines would wait for it on a mutex, and that stops virtual time.
func (w *world) identify(cl *kgo.Client) error {
	_, _, err := cl.ProducerID(w.ctx)
	return err
}

func theirSubmit(w *world, n int) error {
	cl := w.franz()
	if n > 1 {
		err := w.identify(cl)
		if err != nil {
			return err
		}
	}
	var got results
	done := func(_ *kgo.Record, err error) { got.add(err) }
	for i := range n {
		cl.Produce(w.ctx, &kgo.Record{Topic: w.in, Key: key(i), Value: value}, done)
	}
	err := cl.Flush(w.ctx)
	return errors.Join(err, got.check(n))
}

func theirSend(w *world, n int) error {
	cl := w.franz()
	err := w.identify(cl)
	if err != nil {
		return err
	}
	return fromCallers(n, func(i int) error {
		return cl.ProduceSync(w.ctx, &kgo.Record{Topic: w.in, Key: key(i), Value: value}).FirstErr()
	})
}

func theirLoop(w *world, n int) error {
	cl := w.franz(kgo.ConsumerGroup(w.in), kgo.ConsumeTopics(w.in), kgo.DisableAutoCommit())
	for n > 0 {
		fetches := cl.PollFetches(w.ctx)
		if fetches.Err() != nil {
			return fetches.Err()
		}
		n -= fetches.NumRecords()
	}
	return nil
}

func theirPipe(w *world, n int) error {
	s, err := kgo.NewGroupTransactSession(w.franzOptions(kgo.TransactionalID(w.in), kgo.ConsumerGroup(w.in),
		kgo.ConsumeTopics(w.in), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	w.closers = append(w.closers, s.Close)
	for n > 0 {
		committed, err := w.forward(s, n)
		if err != nil {
			return err
		}
		n -= committed
	}
	return nil
}

// forward runs one transaction, for 100 ms as Pipe does, or until it has all records that are left.
func (w *world) forward(s *kgo.GroupTransactSession, left int) (committed int, err error) {
	err = s.Begin()
	if err != nil {
		return 0, err
	}
	n, began := 0, time.Now()
	for n == 0 || (n < left && time.Since(began) < 100*time.Millisecond) {
		fetches := s.PollFetches(w.ctx)
		if fetches.Err() != nil {
			return 0, fetches.Err()
		}
		n += fetches.NumRecords()
		fetches.EachRecord(func(r *kgo.Record) {
			s.Produce(w.ctx, &kgo.Record{Topic: w.out, Key: r.Key, Value: r.Value}, nil)
		})
	}
	ok, err := s.End(w.ctx, kgo.TryCommit)
	if !ok {
		return 0, err
	}
	return n, err
}

func theirTransactions(w *world, n int) error {
	cl := w.franz(kgo.TransactionalID(w.in))
	for i := range n {
		begun := cl.BeginTransaction()
		sent := cl.ProduceSync(w.ctx, &kgo.Record{Topic: w.out, Key: key(i), Value: value}).FirstErr()
		err := errors.Join(begun, sent, cl.EndTransaction(w.ctx, kgo.TryCommit))
		if err != nil {
			return err
		}
	}
	return nil
}

// commitGroups gives each of n groups an offset.
func commitGroups(w *world, n int) error {
	adm := kadm.NewClient(w.franz())
	var at kadm.Offsets
	at.AddOffset(w.in, 0, 0, -1)
	for _, group := range w.groups(n) {
		err := adm.CommitAllOffsets(w.ctx, group, at)
		if err != nil {
			return err
		}
	}
	return nil
}

func theirLag(w *world, n int) error {
	lags, err := kadm.NewClient(w.franz()).Lag(w.ctx, w.groups(n)...)
	return errors.Join(err, lags.Error())
}
