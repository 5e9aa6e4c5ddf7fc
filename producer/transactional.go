package producer

import (
	"context"
	"iter"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// transactional is seam.Transactional, where its methods are described.
type transactional struct {
	p *Producer
}

func init() {
	hooks.NewTransactional = func(cl *client.Client, cfg any, id string, h hooks.Hooks) (any, error) {
		c := cfg.(Config)
		if err := c.Validate(); err != nil {
			return nil, err
		}
		p, err := start(cl, c, &id, h)
		if err != nil {
			return nil, err
		}
		return &transactional{p: p}, nil
	}
}

func (t *transactional) Begin(txn uint64, id int64, epoch int16, implicit bool) {
	l := t.p.loop
	l.begun.Store(&machine.Event{Kind: machine.Begun, ID: id, Epoch: epoch, Implicit: implicit}) // before openTxn admits records
	l.control(func() { l.takeBegun(&l.events) })
	t.p.openTxn.Store(txn)
}

// takeBegun appends the Begun event of a new transaction to events, if one is pending.
func (l *loop) takeBegun(events *[]machine.Event) {
	if l.begun.Load() != nil {
		e := l.begun.Swap(nil)
		l.implicit, *events = e.Implicit, append(*events, *e)
	}
}

func (t *transactional) Enlisted(parts []client.TopicPartition) {
	l := t.p.loop
	l.control(func() {
		topics := *t.p.topics.Load()
		for _, tp := range parts {
			pt := (*topics[tp.Topic].parts.Load())[tp.Partition] // exists: Hooks.Enlist named it
			l.event(machine.Event{Kind: machine.Enlisted, Partition: pt.m})
		}
	})
}

func (t *transactional) Seal() { t.p.openTxn.Store(0) }

func (t *transactional) Unseal(txn uint64) { t.p.openTxn.Store(txn) }

func (t *transactional) Drop(cause error) {
	t.p.openTxn.Store(0)
	l := t.p.loop
	l.control(func() { l.event(machine.Event{Kind: machine.Dropped, Err: cause}) })
}

func (t *transactional) Flush(then func()) {
	p := t.p
	p.awaitAppends()
	end := p.loop.raise(&p.loop.flushing)
	f := &place{reached: func() {
		end()
		then()
	}}
	p.loop.control(func() { p.unfinished.insert(f, &p.unfinished.end) }) // the caller may hold a lock that then needs
}

func (t *transactional) Submit(ctx context.Context, txn uint64, r Record, done func(Ack, error)) error {
	return t.p.submit(ctx, &r, done, txn)
}

func (t *transactional) Send(ctx context.Context, txn uint64, r Record) (Ack, error) {
	return t.p.send(ctx, r, txn)
}

func (t *transactional) SendAll(ctx context.Context, txn uint64, records iter.Seq[Record]) (acked int, err error) {
	return t.p.sendAll(ctx, records, txn)
}

func (t *transactional) FlushWait(ctx context.Context) error { return t.p.Flush(ctx) }

func (t *transactional) Warm(ctx context.Context, topics ...string) error {
	return t.p.Warm(ctx, topics...)
}

func (t *transactional) Partitions(ctx context.Context, topic string) (int32, error) {
	return t.p.Partitions(ctx, topic)
}

func (t *transactional) Config() Config { return t.p.Config() }

func (t *transactional) Close(ctx context.Context) error {
	t.Seal()
	return t.p.Shutdown(ctx)
}

// boundVersions limits the Produce version to match the transaction protocol. From version 12 on, leaders add their
// partitions to the transaction (KIP-890).
func (l *loop) boundVersions(call *seam.Call) {
	if l.implicit {
		call.MinVersion = implicitVersion
	} else {
		call.MaxVersion = implicitVersion - 1
	}
}

// callHooks reports new partitions and failed batches of the transaction to package txn.
func (l *loop) callHooks(eff *machine.Effects) {
	if len(eff.Enlist) > 0 {
		parts := make([]client.TopicPartition, 0, len(eff.Enlist))
		for _, mp := range eff.Enlist {
			pt := mp.Owner.(*part)
			parts = append(parts, client.TopicPartition{Topic: pt.topic.name, Partition: pt.index})
		}
		l.p.hooks.Enlist(parts)
	}
	for i := range eff.Doomed {
		d := &eff.Doomed[i]
		l.p.openTxn.Store(0)
		pt := d.Partition.Owner.(*part)
		if d.Expired && d.Err == nil && d.Code == errcode.None { // no request could be sent
			d.Err = pt.wait(pt.trouble.err).Err
		}
		l.p.hooks.Doomed(hooks.Doom{TopicPartition: client.TopicPartition{Topic: pt.topic.name, Partition: pt.index},
			InDoubt: d.Outcome == machine.Unknown, Code: d.Code, Err: d.Err, Expired: d.Expired, Sequenced: d.Sequenced})
	}
}
