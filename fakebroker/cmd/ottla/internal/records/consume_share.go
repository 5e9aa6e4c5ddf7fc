package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// acknowledgements maps each value of --ack to the method that acknowledges a record.
var acknowledgements = map[string]func(consumer.Delivery){"accept": consumer.Delivery.Accept,
	"release": consumer.Delivery.Release, "reject": consumer.Delivery.Reject}

// checkShare refuses flags that a share group does not support.
func (c *ConsumeCmd) checkShare() error {
	switch {
	case c.ShareGroup == "" && c.Ack != "":
		return errors.New("--ack needs --share-group")
	case c.ShareGroup == "":
		return nil
	case c.Group != "" || len(c.Partition) > 0:
		return errors.New("--share-group cannot be combined with -g or -p: the share group hands out the records")
	case c.Exit:
		return errors.New("--share-group cannot be combined with -e: a queue has no end; use -n")
	case len(c.Offset) > 0 || c.Isolation != "":
		return fmt.Errorf("the start and the isolation of a share group are its configs: "+
			"set share.isolation.level, or run: ottla groups config %s share.auto.offset.reset=earliest", cli.ShellWord(c.ShareGroup))
	}
	return nil
}

// share prints records as a member of a share group.
func (c *ConsumeCmd) share(ctx context.Context, std cli.Streams, show *printer) error {
	c.Logger = cli.WarningLogger(std.Err)
	return c.WithSession(ctx, std, func(s *cli.Session) error {
		show.decoder.cluster = s.Client.Topology().ClusterID
		group, err := c.beforeJoining(ctx, s, c.ShareGroup)
		if err != nil {
			return err
		}
		if !errors.Is(group.Err, errcode.GroupIdNotFound) { // a look at a queue must not change what its service gets
			seam.KeepGroupConfigs(&s.Consumer)
		}
		_, err = ConsumeShared(ctx, s, c.ShareGroup, c.Topics, c.Count, cmp.Or(c.Ack, "accept"), func(d consumer.Delivery) error {
			return cmp.Or(show.record(ctx, &d.Record), show.flush())
		})
		return cmp.Or(err, show.end())
	})
}

// ConsumeShared reads as a member of a share group. It calls show for each record, and then acknowledges it as ack
// says. It stops after count records, unless count is 0.
func ConsumeShared(ctx context.Context, s *cli.Session, group string, topics []string,
	count int64, ack string, show func(consumer.Delivery) error) (n int64, err error) {
	cfg := s.Consumer
	cfg.Group.ID = ""
	cfg.ShareGroup = group
	cfg.Topics = topics
	if count > 0 { // fetch no extra record: that would raise its delivery count
		cfg.Group.AcquireMode, cfg.MaxPollRecords = "record_limit", 1
	}
	r, err := consumer.New(s.Client, func(c *consumer.Config) { *c = cfg })
	if err != nil {
		return 0, cli.UsageError(err)
	}
	defer func() { err = cmp.Or(r.Close(), err) }()
	for d, err := range r.Deliveries(ctx) {
		if err == nil {
			err = show(d)
		}
		if err != nil {
			return n, err
		}
		acknowledgements[ack](d)
		n++
		if n == count {
			break
		}
	}
	return n, r.Confirm(ctx)
}
