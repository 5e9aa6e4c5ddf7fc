package zoo

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

// kafkaGo is a process with kafka-go.
type kafkaGo struct {
	*process
	r *kafka.Reader
	w *kafka.Writer
}

// reading calls step until it fails. watch is WatchPartitionChanges.
func reading(watch bool, step func(kafkaGo, context.Context) error) mainFunc {
	return func(ctx context.Context, p *process) error {
		dialer := *kafka.DefaultDialer
		dialer.DialFunc = p.k.DialContext
		r := kafka.NewReader(kafka.ReaderConfig{Brokers: p.k.Addrs(), GroupID: group, Topic: orders, Dialer: &dialer,
			WatchPartitionChanges: watch})
		defer r.Close()
		transport := &kafka.Transport{Dial: p.k.DialContext}
		defer transport.CloseIdleConnections()
		w := &kafka.Writer{Addr: kafka.TCP(p.k.Addrs()...), Transport: transport, Topic: invoices,
			RequiredAcks: kafka.RequireAll, BatchTimeout: 10 * time.Millisecond}
		defer w.Close()

		for {
			if err := step(kafkaGo{p, r, w}, ctx); err != nil {
				return err
			}
		}
	}
}

// next fetches a message, handles it, and commits it.
func (k kafkaGo) next(ctx context.Context, handle func(id string) error) error {
	m, err := k.r.FetchMessage(ctx)
	if err != nil {
		return err
	}
	if err := handle(string(m.Value)); err != nil {
		return err
	}
	return k.r.CommitMessages(ctx, m)
}

func (k kafkaGo) send(ctx context.Context, id string) error {
	if err := k.w.WriteMessages(ctx, kafka.Message{Value: []byte(id)}); err != nil {
		return err
	}
	k.done(id)
	return nil
}

func (k kafkaGo) sink(ctx context.Context) error {
	return k.next(ctx, func(id string) error { return k.insert(ctx, id) })
}

func (k kafkaGo) forwarder(ctx context.Context) error {
	return k.next(ctx, func(id string) error { return k.send(ctx, id) })
}

// Each of the following has one bug.

// readsMessage does not know that ReadMessage commits.
func (k kafkaGo) readsMessage(ctx context.Context) error {
	m, err := k.r.ReadMessage(ctx)
	if err != nil {
		return err
	}
	return retry(ctx, func() error { return k.insert(ctx, string(m.Value)) })
}

// skipsToTheNext leaves out the commit after an error, but the next commit passes the message.
func (k kafkaGo) skipsToTheNext(ctx context.Context) error {
	logged("forward", k.forwarder(ctx))
	return ctx.Err()
}
