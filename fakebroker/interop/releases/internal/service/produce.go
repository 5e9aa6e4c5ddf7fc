package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// next returns the next record to send. It returns nil after the signal to stop, and after the last record.
func (p *pod) next(ctx context.Context) *item {
	if ctx.Err() != nil {
		return nil
	}
	select {
	case it := <-p.arrivals:
		return it
	case <-ctx.Done():
		return nil
	}
}

func (p *pod) produce(ctx context.Context, cl *client.Client) error {
	out, err := producer.New(cl, p.producerOptions()...)
	if err != nil {
		return err
	}
	if draw.Chance("Warm", 0.15) {
		draw.Say("It calls Warm.")
		_ = out.Warm(ctx, p.topics...) // the records get the same error
	}

	if p.is("Send") {
		p.sendEach(ctx, out)
	} else {
		p.submitEach(ctx, out)
	}
	if !p.is("bulk") {
		<-ctx.Done()
	} else if draw.Chance("Flush", 0.6) { // otherwise Close must send all
		draw.Say("It calls Flush before Close.")
		_ = out.Flush(ctx) // the callbacks have the errors
	}
	return nil
}

func (p *pod) sendEach(ctx context.Context, out *producer.Producer) {
	deadline := draw.Span("deadline", 30*time.Second, 300*time.Millisecond, time.Minute)
	draw.Say("Each Send has a deadline of %v.", deadline)
	var calls sync.WaitGroup
	for it := p.next(ctx); it != nil; it = p.next(ctx) {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), deadline)
			defer cancel()
			_, err := out.Send(ctx, it.record())
			p.produced(it, err)
		})
	}
	calls.Wait()
}

func (p *pod) submitEach(ctx context.Context, out *producer.Producer) {
	for it := p.next(ctx); it != nil; it = p.next(ctx) {
		err := out.Submit(context.Background(), it.record(), func(_ producer.Ack, err error) { p.produced(it, err) })
		if err != nil {
			p.produced(it, err)
		}
	}
}

// transact writes transactions. Their records count as stored when readOutput has seen them.
func (p *pod) transact(ctx context.Context, cl *client.Client) error {
	s, err := txn.New(ctx, cl, p.name(), p.sessionOptions()...)
	if err != nil {
		return err
	}
	most := draw.Count("transaction.records", 100, 5, 500)
	draw.Say("A transaction has at most %d records.", most)

	for first := p.next(ctx); first != nil; first = p.next(ctx) {
		batch := p.fill([]*item{first}, most)
		err := s.Do(context.Background(), func(ctx context.Context, tx *txn.Tx) error {
			for _, it := range batch {
				if err := tx.Submit(ctx, it.record(), nil); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil {
			continue
		}

		for _, it := range batch {
			p.produced(it, errors.New(err.Error())) // ErrNotWritten is about one record, not about a transaction
		}
		if txn.Class(err) != txn.Abortable {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// fill adds the records that wait to a batch.
func (p *pod) fill(batch []*item, most int) []*item {
	for len(batch) < most {
		select {
		case it, ok := <-p.arrivals:
			if !ok {
				return batch
			}
			batch = append(batch, it)
		default:
			return batch
		}
	}
	return batch
}

// produced notes the result that the program has got for a record.
func (f *fixture) produced(it *item, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	it.settled, it.settledAt = true, f.now()
	if err == nil {
		f.lastProgress = f.now()
		return
	}
	it.failed, it.notWritten = true, errors.Is(err, producer.ErrNotWritten)
	f.out.Error = err.Error()
}
