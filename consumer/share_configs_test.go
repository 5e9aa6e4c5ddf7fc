package consumer_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// drained returns the values that a consumer gets within 20 s, and closes it.
func drained(t *testing.T, c *consumer.Consumer) (values []string) {
	t.Helper()
	_ = c.Run(within(t, 20*time.Second), func(_ context.Context, r consumer.Record) error {
		values = append(values, string(r.Value))
		return nil
	}, consumer.Concurrency(1), tenAMinute)
	require.NoError(t, c.Close())
	return values
}

// groupConfigs returns the isolation and the start of the share group.
func (fl *fleet) groupConfigs() string {
	fl.t.Helper()
	rows, err := fl.admin().DescribeConfigs(fl.t.Context(), admin.GroupConfigs("billing"))
	require.NoError(fl.t, err)
	isolation, _ := rows[0].Get("share.isolation.level")
	start, _ := rows[0].Get("share.auto.offset.reset")
	return isolation + " " + start
}

func (fl *fleet) abortJobs(n int) {
	fl.t.Helper()
	var jobs []producer.Record
	for i := range n {
		jobs = append(jobs, row("aborted", fmt.Sprint("aborted ", i)))
	}
	require.NoError(fl.t, fl.begin("shop", jobs...).Abort(fl.t.Context()))
}

func TestANewShareGroupSkipsAbortedJobsAndReadsALaterTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.abortJobs(10)
		write(t, fl.cl, "refunds", 0, 300)
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		var l tally
		running(t, sharer(t, cl), l.handle, tenAMinute)
		time.Sleep(20 * time.Second)
		require.Zero(t, l.len())

		next, err := consumer.New(cl, consumer.ShareGroup("billing"), consumer.Topics("orders", "refunds"))
		require.NoError(t, err)
		running(t, next, l.handle, tenAMinute)
		time.Sleep(20 * time.Second)
		l.once(t, 300)
		require.Empty(t, log.String())
	}, fakebroker.Topic("refunds", 1))
}

func TestWhichConfigsAShareMemberSets(t *testing.T) {
	type options = []consumer.Option
	uncommitted := consumer.Isolation(consumer.ReadUncommitted)
	for name, c := range map[string]struct {
		opts         options
		key, value   string
		want, warned string
	}{
		"by default":      {want: "read_committed earliest"},
		"ReadCommitted":   {opts: options{consumer.Isolation(consumer.ReadCommitted)}, want: "read_committed earliest"},
		"ReadUncommitted": {opts: options{uncommitted}, want: "read_uncommitted earliest"},
		"the field":       {opts: options{func(c *consumer.Config) { c.Isolation = consumer.ReadUncommitted }}, want: "read_uncommitted earliest"},
		"Latest":          {opts: options{consumer.From(consumer.Latest)}, want: "read_committed latest"},
		"a chosen level":  {key: "share.isolation.level", value: "read_uncommitted", want: "read_uncommitted earliest"},
		"a chosen start":  {key: "share.auto.offset.reset", value: "latest", want: "read_committed latest"},
		"the group's start": {options{consumer.From(consumer.Latest)}, "share.auto.offset.reset", "earliest", "read_committed earliest",
			"From(Latest) has no effect"},
		"the group's wins": {options{uncommitted}, "share.isolation.level", "read_committed", "read_committed earliest", "has no effect"},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				if c.key != "" {
					configure(t, fl.cl, c.key, c.value)
				}
				fl.abortJobs(1)
				cl, log := logging(t, fl.k, slog.LevelWarn)
				defer cl.Close()
				got := drained(t, sharer(t, cl, c.opts...))
				require.Equal(t, c.want, fl.groupConfigs())
				require.Equal(t, c.want == "read_uncommitted earliest", len(got) == 1)
				if c.warned == "" {
					require.Empty(t, log.String())
				} else {
					require.Len(t, log.Lines(c.warned), 1)
				}
			})
		})
	}
}

func TestAnExistingShareGroupKeepsItsStartAndRepeatsNothing(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		require.Empty(t, drained(t, sharer(t, fl.cl, consumer.From(consumer.Latest), consumer.Isolation(consumer.ReadUncommitted))))
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		require.Empty(t, drained(t, sharer(t, cl)))
		require.Equal(t, "read_committed latest", fl.groupConfigs())
		require.Empty(t, log.String())
	})
}

func TestTheConfigsOfANewShareGroupOutlastFailures(t *testing.T) {
	for _, failing := range []fault.Rule{
		fault.On(wire.KeyIncrementalAlterConfigs).Times(20).Error(errcode.RequestTimedOut),
		fault.On(wire.KeyIncrementalAlterConfigs).Nth(2).Error(errcode.RequestTimedOut),
		fault.On(wire.KeyAlterShareGroupOffsets).Times(1).LoseResponse(),
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.abortJobs(1)
			write(t, fl.cl, "orders", 0, 5)
			fl.k.Inject(failing)
			var l tally
			running(t, sharer(t, fl.cl), l.handle, tenAMinute)
			time.Sleep(2 * time.Minute)
			l.once(t, 5)
			require.Equal(t, "read_committed earliest", fl.groupConfigs())
		})
	}
}

func TestAShareMemberWithoutTheRightWarnsWhenItMatters(t *testing.T) {
	for _, refused := range []wire.Key{wire.KeyIncrementalAlterConfigs, wire.KeyDescribeConfigs} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 5)
			fl.k.Inject(fault.On(refused).Error(errcode.GroupAuthorizationFailed))
			cl, log := logging(t, fl.k, slog.LevelWarn)
			defer cl.Close()
			var l tally
			running(t, sharer(t, cl), l.handle, tenAMinute)
			time.Sleep(10 * time.Minute)
			l.once(t, 5)
			require.Empty(t, log.String())

			for range 2 {
				fl.abortJobs(1)
				time.Sleep(2 * time.Minute)
			}
			require.Len(t, log.Lines("aborted transactions", "topic=orders", "AlterConfigs", "GROUP_AUTHORIZATION_FAILED"), 1)

			_, err := fl.admin().CreatePartitions(t.Context(), admin.MorePartitions{Topic: "orders", Total: 2})
			require.NoError(t, err)
			time.Sleep(time.Minute)
			require.Len(t, log.Lines("skips the records", "orders", "share.auto.offset.reset=earliest", "GROUP_AUTHORIZATION_FAILED"), 1)
		})
	}
}

func TestAShareMemberReportsAnOpenTransaction(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		var l tally
		running(t, sharer(t, cl), l.handle, tenAMinute)
		time.Sleep(time.Minute)
		tx := fl.begin("shop", row("a", "open"))
		write(t, fl.cl, "orders", 0, 5)
		time.Sleep(10 * time.Second)
		require.Empty(t, cl.Metrics().Waits)
		time.Sleep(20 * time.Second)
		require.Zero(t, l.len())
		require.Len(t, log.Lines("an open transaction blocks orders-0 at offset 0"), 1)

		require.NoError(t, tx.Commit(t.Context()))
		time.Sleep(15 * time.Second)
		l.once(t, 6)
		require.Empty(t, cl.Metrics().Waits)
	})
}
