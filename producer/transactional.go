package producer

import (
	"context"
	"iter"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// transactional is seam.Transactional, where its methods are described. Warm, Partitions and Config are the
// producer's own. Its other methods that take records must not be added to that interface: they name no transaction.
type transactional struct{ *Producer }

func init() {
	hooks.ExpectedRecordSize = func(cfg any) int { return cfg.(*Config).expectedRecordSize() }
	hooks.NewTransactional = func(cl *client.Client, cfg any, id string, h hooks.Hooks) (any, error) {
		c := cfg.(Config)
		if err := c.Validate(); err != nil {
			return nil, err
		}
		if c.stopOnFailure {
			return nil, errStopInTransaction
		}
		p, err := start(cl, c, &id, h)
		if err != nil {
			return nil, err
		}
		return &transactional{p}, nil
	}
}

func (t *transactional) Begin(txn uint64, id int64, epoch int16, implicit bool) {
	t.written.reset()
	l := t.loop
	l.begun.Store(&machine.Event{Kind: machine.Begun, ID: id, Epoch: epoch, Implicit: implicit}) // before openTxn admits records
	l.control(func() { l.takeBegun(&l.events) })
	t.openTxn.Store(txn)
}

// takeBegun appends the Begun event of a new transaction to events, if one is pending.
func (l *loop) takeBegun(events *[]machine.Event) {
	if l.begun.Load() != nil {
		e := l.begun.Swap(nil)
		l.implicit, *events = e.Implicit, append(*events, *e)
	}
}

func (t *transactional) Enlisted(parts []client.TopicPartition) {
	l := t.loop
	l.control(func() {
		topics := t.topics.Load()
		for _, tp := range parts {
			pt := (*topics.Get(tp.Topic).parts.Load())[tp.Partition] // exists: Hooks.Enlist named it
			l.event(machine.Event{Kind: machine.Enlisted, Partition: pt.m})
		}
	})
}

func (t *transactional) Seal() { t.openTxn.Store(0) }

func (t *transactional) Unseal(txn uint64) { t.openTxn.Store(txn) }

func (t *transactional) Drop(cause error) {
	t.openTxn.Store(0)
	t.filling.Store(false)
	l := t.loop
	l.control(func() { l.event(machine.Event{Kind: machine.Dropped, Err: cause}) })
}

func (t *transactional) Flush(then func()) {
	t.awaitAppends()
	end := t.loop.raise(&t.loop.flushing)
	f := &place{reached: func() {
		end()
		then()
	}}
	t.loop.control(func() { t.unfinished.insert(f, &t.unfinished.end) }) // the caller may hold a lock that then needs
}

func (t *transactional) Submit(ctx context.Context, txn uint64, r Record, done func(Ack, error)) error {
	return t.submit(ctx, &r, done, txn)
}

func (t *transactional) Send(ctx context.Context, txn uint64, r Record) (Ack, error) {
	return t.send(ctx, r, txn)
}

func (t *transactional) SendAll(ctx context.Context, txn uint64, records iter.Seq[Record]) (acked int, err error) {
	return t.sendAll(ctx, records, txn)
}

func (t *transactional) FlushWait(ctx context.Context) error {
	err := t.Producer.Flush(ctx)
	if err == nil || ctx.Err() == nil {
		return err
	}
	t.resample()
	return t.explain(context.Cause(ctx), "")
}

func (t *transactional) Close(ctx context.Context) error {
	t.Seal()
	return t.Shutdown(ctx)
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
