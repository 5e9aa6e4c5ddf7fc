package manage

import (
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// ProducersCmd groups the commands of 'ottla producers'.
type ProducersCmd struct {
	Describe producersDescribeCmd `cmd:"" help:"Show the idempotent and transactional producers of partitions."`
}

// producersDescribeCmd prints a row for each producer of a partition.
type producersDescribeCmd struct {
	cli.TableCmd
	Topics []string `arg:"" name:"topic" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders or orders:0,3."`
	Broker *int32   `name:"broker-id" placeholder:"ID" help:"Query this broker instead of the leaders."`
	Open   bool     `help:"Show only producers with an open transaction."`
}

// Run prints producers by partition and id.
func (c *producersDescribeCmd) Run(ctx context.Context, io cli.Streams) error {
	for _, arg := range c.Topics {
		if _, _, err := cli.ParseTopicPartitions(arg); err != nil {
			return cli.Usagef("producers describe: %s: %w", arg, err)
		}
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		partitions, failed := s.ResolvePartitions(ctx, c.Topics)
		rows, err := describeProducers(ctx, s, c.Broker, partitions)
		t := cli.NewTable("topic", "partition", "producer_id", "epoch", "coordinator_epoch", "last_sequence", "last_write", "txn_start_offset")
		for _, r := range rows {
			for _, p := range r.Producers {
				if c.Open && !p.Open() {
					continue
				}
				t.Add(r.Topic, r.Partition, p.ID, int32(p.Epoch), cli.NilIfNegative(p.CoordinatorEpoch),
					cli.NilIfNegative(p.LastSequence), timeCell(p.LastTimestamp), cli.NilIfNegative(p.TxnStart))
			}
		}
		return io.Show(t, cli.JoinErrors([]error{failed, err}))
	})
}

// describeProducers returns the producers of partitions, and the joined errors of the partitions that failed.
func describeProducers(ctx context.Context, s *cli.Session, broker *int32, partitions []admin.TopicPartition) ([]admin.PartitionProducers, error) {
	var rows []admin.PartitionProducers
	if broker != nil {
		rows, _ = s.Admin.DescribeProducersOn(ctx, *broker, partitions...) // each row has its own error
	} else {
		rows, _ = s.Admin.DescribeProducers(ctx, partitions...)
	}
	var errs []error
	for _, r := range rows {
		errs = append(errs, s.TopicError(ctx, r.Topic, r.Err))
	}
	return rows, cli.JoinErrors(cli.UniqueErrors(errs))
}
