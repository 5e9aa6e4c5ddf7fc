//go:build explore

package baddays

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// deadline is that of an HTTP request.
const deadline = 5 * time.Second

// producing returns a program with a producer. It also writes one record to a third topic, late in the trouble.
func producing(name string, serve func(*process, context.Context, *producer.Producer)) program {
	main := func(p *process, ctx context.Context) error {
		out, err := producer.New(p.client)
		if err != nil {
			return err
		}
		serve(p, ctx, out)
		return out.Close()
	}
	return program{name: name, main: main, topics: twoTopics, others: []string{"reports"}, produces: true, once: true}
}

// serve calls handle for each burst, as an HTTP server does for its requests. It returns after the last call.
func (p *process) serve(ctx context.Context, handle func(context.Context, []*days.Record)) {
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		select {
		case burst := <-p.Run.Offers:
			handlers.Go(func() {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadline)
				defer cancel()
				handle(ctx, burst)
			})
		case <-ctx.Done():
			return
		}
	}
}

// serveRecords is like serve, with a request for each record.
func (p *process) serveRecords(ctx context.Context, handle func(context.Context, *days.Record)) {
	p.serve(ctx, func(ctx context.Context, burst []*days.Record) {
		var handlers sync.WaitGroup
		for _, rec := range burst {
			handlers.Go(func() { handle(ctx, rec) })
		}
		handlers.Wait()
	})
}

func (p *process) sendEachRecord(ctx context.Context, out *producer.Producer) {
	p.serveRecords(ctx, func(ctx context.Context, rec *days.Record) {
		_, err := p.send(ctx, out, rec.Message)
		p.result(rec, err)
	})
}

// submitter reports each result to the table, before the recipe's callback gets it.
type submitter struct {
	out    *producer.Producer
	result func(error)
}

// Submit is that of the producer.
func (s submitter) Submit(ctx context.Context, r producer.Record, done func(producer.Ack, error)) error {
	return s.out.Submit(ctx, r, func(ack producer.Ack, err error) {
		s.result(err)
		done(ack, err)
	})
}

func (p *process) submitEachRecord(ctx context.Context, out *producer.Producer) {
	ownLog := slog.New(slog.DiscardHandler) // the questions are about the log of the SDK
	p.serveRecords(ctx, func(ctx context.Context, rec *days.Record) {
		result := func(err error) { p.result(rec, err) }
		if err := p.submit(ctx, submitter{out, result}, rec.Message, ownLog); err != nil {
			result(err)
		}
	})
}

func (p *process) sendBursts(ctx context.Context, out *producer.Producer) {
	p.serve(ctx, func(ctx context.Context, burst []*days.Record) {
		var messages []producer.Record
		for _, rec := range burst {
			messages = append(messages, rec.Message)
		}
		results, _ := out.SendEach(ctx, messages)
		for i, r := range results {
			p.result(burst[i], r.Err)
		}
	})
}

func (p *process) writeEachRecord(ctx context.Context) error {
	w, err := txn.NewWriter(p.client, group)
	if err != nil {
		return err
	}
	p.serveRecords(ctx, func(ctx context.Context, rec *days.Record) {
		p.result(rec, p.checkOut(ctx, w, rec.Message))
	})
	return w.Close()
}

func (p *process) journalEachRecord(ctx context.Context) error {
	j, err := journal.Open(ctx, p.client, journal.SQLite(p.cell.db), "orders")
	if err != nil {
		return err
	}
	p.serveRecords(ctx, func(ctx context.Context, rec *days.Record) {
		p.result(rec, p.journalize(ctx, j, rec.Message))
	})
	return j.Close()
}
