package manage

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// txnsDescribeCmd prints a row for each transactional id.
type txnsDescribeCmd struct {
	cli.TableCmd
	IDs []string `arg:"" optional:"" name:"transactional-id" help:"Transactional ids. Default: all."`
}

// RunConnected prints the state of each transactional id, as its coordinator reports it.
func (c *txnsDescribeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	ids, failed := c.IDs, error(nil)
	if len(ids) == 0 {
		ids, failed = txnIDs(ctx, s)
	}
	rows, err := describeTxns(ctx, s, ids)
	t, now := cli.NewTable("transactional_id", "state", "producer_id", "epoch", "timeout_ms", "started", "open_ms", "partitions", "coordinator"), time.Now()
	for _, r := range rows {
		open := any(nil)
		if !r.Start.IsZero() {
			open = r.Age(now).Milliseconds()
		}
		t.Add(r.ID, string(r.State), cli.NilIfNegative(r.ProducerID), cli.NilIfNegative(int32(r.ProducerEpoch)),
			r.Timeout.Milliseconds(), timeCell(r.Start), open, cli.Assignment(r.Partitions), r.Coordinator.Addr())
	}
	return s.Show(t, cli.JoinErrors([]error{failed, err}))
}
