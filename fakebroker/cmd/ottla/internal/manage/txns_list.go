package manage

import (
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// txnsListCmd prints a row for each transactional id.
type txnsListCmd struct {
	cli.TableCmd
	State      []string `placeholder:"STATE" help:"Show only ids in one of these states, such as Ongoing or PrepareCommit."`
	ProducerID []int64  `name:"producer-id" placeholder:"N" help:"Show only ids with these producer ids."`
	LongerThan string   `aliases:"duration-filter" placeholder:"DURATION" help:"Show only transactions that have been open for longer, such as 90s or PT5M."`
	Pattern    string   `aliases:"transactional-id-pattern" placeholder:"REGEXP" help:"Show only ids that match this regular expression as a whole."`
}

// Run lists transactional ids by name.
func (c *txnsListCmd) Run(ctx context.Context, io cli.Streams) error {
	filter := admin.TransactionFilter{ProducerIDs: c.ProducerID, Pattern: c.Pattern}
	for _, s := range c.State {
		filter.States = append(filter.States, admin.TransactionState(s))
	}
	if c.LongerThan != "" {
		d, err := when.Duration(c.LongerThan)
		if err != nil {
			return cli.Usagef("txns list: --longer-than: %w", err)
		}
		filter.LongerThan = d
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		rows, err := s.Admin.ListTransactions(ctx, filter)
		t := cli.NewTable("transactional_id", "state", "producer_id", "coordinator")
		for _, r := range rows {
			t.Add(r.ID, string(r.State), cli.NilIfNegative(r.ProducerID), r.Coordinator)
		}
		return io.Show(t, err)
	})
}
