package manage

import (
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// txnsHangingCmd prints a row for each hanging transaction on a partition.
type txnsHangingCmd struct {
	cli.TableCmd
	searchFlags
}

// Run prints the hanging transactions. It succeeds whether or not it finds any.
func (c *txnsHangingCmd) Run(ctx context.Context, io cli.Streams) error {
	search, err := c.search()
	if err != nil {
		return cli.Usagef("txns hanging: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		rows, err := findHanging(ctx, s, search)
		t := hangingTable()
		for _, h := range rows {
			t.Add(hangingCells(h)...)
		}
		if len(rows) > 0 {
			io.Notef("consumers with read_committed stop at these offsets: abort the transactions with 'ottla txns abort --hanging'")
		}
		return io.Show(t, err)
	})
}

func hangingTable(more ...string) *cli.Table {
	return cli.NewTable(append([]string{"topic", "partition", "start_offset", "producer_id",
		"epoch", "coordinator_epoch", "transactional_id", "last_write", "idle_ms"}, more...)...)
}

func hangingCells(h admin.HangingTransaction, more ...any) []any {
	p := h.Producer
	return append([]any{h.Topic, h.Partition, p.TxnStart, p.ID, int32(p.Epoch), cli.NilIfNegative(p.CoordinatorEpoch),
		cli.NilIfEmpty(h.TransactionalID), timeCell(p.LastTimestamp), h.Idle.Milliseconds()}, more...)
}
