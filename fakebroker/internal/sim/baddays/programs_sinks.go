//go:build explore

package baddays

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer"
)

// The stores of sinks.md.
type (
	positionFunc = func(context.Context, consumer.TopicPartition) (consumer.Stored, error)
	batchFunc    = func(context.Context, []consumer.Record) error
	replaceFunc  = func(context.Context, string, []consumer.Record) error
)

func (p *process) runRows(ctx context.Context) error {
	return p.loadRows(ctx, p.client, p.position, p.writeRows)
}

func (p *process) position(_ context.Context, tp consumer.TopicPartition) (consumer.Stored, error) {
	found, _ := p.cell.positions.Load(tp)
	s, _ := found.(consumer.Stored)
	return s, nil
}

// writeRows skips the stored records and marks its errors, as the manual's handler does.
func (p *process) writeRows(ctx context.Context, batch []consumer.Record) error {
	if err := p.tryDatabase(ctx, batch); errors.Is(err, errBad) {
		return consumer.Permanent(err)
	} else if err != nil {
		return consumer.Unavailable(err)
	}
	for _, r := range batch {
		if s, _ := p.position(ctx, r.TopicPartition()); r.Offset >= s.Next && p.stores(r) {
			p.cell.positions.Store(r.TopicPartition(), consumer.Stored{Next: r.Offset + 1, TopicID: r.TopicID(), LeaderEpoch: &r.LeaderEpoch})
		}
	}
	return nil
}

// stores finishes a record, and reports whether the process has lived to write it.
func (p *process) stores(r consumer.Record) bool {
	p.Done(idOf(r))
	return !p.Killed()
}

func (p *process) runFiles(ctx context.Context, c *consumer.Consumer, _ consumer.Handler) error {
	return p.loadFiles(ctx, c, p.replaceFile)
}

// replaceFile finishes a record again if another file has it too. A file takes any bytes, so no record is bad.
func (p *process) replaceFile(ctx context.Context, name string, batch []consumer.Record) error {
	if err := p.tryDatabase(ctx, batch); err != nil && !errors.Is(err, errBad) {
		return consumer.Unavailable(err)
	}
	p.cell.files.Range(func(id, file any) bool {
		if file == name {
			p.cell.files.Store(id, replaced)
		}
		return true
	})
	for _, r := range batch {
		if file, _ := p.cell.files.Load(idOf(r)); file == replaced || p.stores(r) {
			p.cell.files.Store(idOf(r), name)
		}
	}
	return nil
}

// replaced stands for a file that a repeated batch has replaced.
const replaced = ""
