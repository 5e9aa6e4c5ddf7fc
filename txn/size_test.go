package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// backlog is a pipe that starts behind its input, on three brokers.
type backlog struct {
	records, size      int
	quota              float64 // for its writes to each broker
	timeout            time.Duration
	trouble            func(*fakebroker.Cluster)
	batches            bool // PipeBatches, not Pipe
	profile            string
	perCall, perRecord time.Duration // that the batch handler takes
	outage             time.Duration // from the start; a call in it takes 30 s more

	within time.Duration
	aborts int // at most
}

func (b backlog) run(t *testing.T) {
	cluster := []fakebroker.Option{fakebroker.Brokers(3), fakebroker.Topic("orders", 6), fakebroker.Topic("out", 6),
		fakebroker.Config("replica.fetch.wait.max.ms", "5000"), // spares empty fetches, which no client sees
		fewInternalPartitions, fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "pipe", ProducerByteRate: b.quota})}
	if b.profile != "" {
		cluster = append(cluster, fakebroker.Profile(b.profile))
	}
	k := fakebroker.Start(t, cluster...)
	p, err := producer.New(connect(t, k))
	require.NoError(t, err)
	for i := range int32(b.records) {
		if err := p.Submit(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, b.size)}.To(i%6), nil); err != nil {
			t.Fatal(err)
		}
	}
	require.NoError(t, p.Close())

	cl := connect(t, k, client.RequestTimeout(30*time.Second), client.Logger(nil),
		func(c *client.Config) { c.ClientID = "pipe" })
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	s := open(t, cl, "pipe", txn.TransactionTimeout(b.timeout))
	if b.trouble != nil {
		b.trouble(k)
	}

	ctx, cancel := context.WithTimeout(t.Context(), b.within)
	defer cancel()
	began, done, aborts := time.Now(), 0, 0
	opts := []txn.PipeOption{txn.OnAbort(func(error) { aborts++ }), txn.OnCommit(func(n int) {
		done += n
		if done == b.records {
			cancel()
		}
	})}
	forward := func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, r.Forward("out").To(r.Partition), nil)
	}
	if !b.batches {
		err = s.Pipe(ctx, c, forward, opts...)
	} else {
		err = s.PipeBatches(ctx, c, func(ctx context.Context, tx *txn.Tx, rs []consumer.Record) error {
			for _, r := range rs {
				time.Sleep(b.perRecord)
				if err := forward(ctx, tx, r); err != nil {
					return err
				}
			}
			if time.Since(began) < b.outage {
				time.Sleep(30 * time.Second)
			}
			time.Sleep(b.perCall)
			return nil
		}, opts...)
	}
	t.Logf("%d records in %s, with %d aborts", done, time.Since(began), aborts)
	require.Equal(t, b.records, done, "%v", err)
	require.LessOrEqual(t, aborts, b.aborts)
}

func TestAPipeLearnsHowMuchATransactionMayHold(t *testing.T) {
	wiretest.LongTest(t)
	const unlimited = 1e12
	megabytes := wiretest.Effort(t, 20, 60)
	thin := func(k *fakebroker.Cluster) { k.Net().Bandwidth(100_000, fakebroker.Clients) }
	thinner := func(k *fakebroker.Cluster) { k.Net().Bandwidth(8_000, fakebroker.Clients) }
	down := func(k *fakebroker.Cluster) {
		time.AfterFunc(10*time.Minute, k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas)).Remove)
	}
	slow := func(k *fakebroker.Cluster) {
		for _, key := range []wire.Key{wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn} {
			k.Inject(fault.On(key).Delay(5 * time.Second))
		}
	}
	// Under a quota the least time is the backlog divided by three times the quota.
	backlogs := map[string]backlog{
		"quota, short timeout": {records: megabytes * 100, size: 10_000, quota: 250_000, timeout: 10 * time.Second,
			within: time.Duration(megabytes) * 4 * time.Second, aborts: 4},
		"small quota": {records: megabytes * 50, size: 10_000, quota: 50_000, timeout: time.Minute,
			within: time.Duration(megabytes) * 10 * time.Second, aborts: 2},
		"thin link": {records: 1000, size: 10_000, quota: unlimited, timeout: time.Minute, trouble: thin,
			within: 4 * time.Minute},
		"thin link to Kafka 3.9": {records: 300, size: 10_000, quota: unlimited, timeout: 10 * time.Second,
			trouble: thin, profile: "3.9", within: 2 * time.Minute},
		"small quota, long timeout": {records: 3000, size: 10_000, quota: 20_000, timeout: 15 * time.Minute,
			within: 25 * time.Minute, aborts: 3},
		"thinner link, long timeout": {records: 300, size: 10_000, quota: unlimited, timeout: 15 * time.Minute,
			trouble: thinner, within: 20 * time.Minute, aborts: 2},
		"outage, long timeout": {records: 1000, size: 10_000, quota: unlimited, timeout: 15 * time.Minute,
			trouble: down, within: 10*time.Minute + 10*time.Second, aborts: 5},
		"slow brokers after an outage, long timeout": {records: 1000, size: 10_000, quota: unlimited, timeout: 15 * time.Minute,
			trouble: func(k *fakebroker.Cluster) { down(k); slow(k) }, within: 15 * time.Minute, aborts: 6},
		"slow brokers": {records: 1000, size: 10_000, quota: unlimited, timeout: time.Minute, trouble: slow,
			within: 5 * time.Minute},
		"large batches": {records: 600, size: 30_000, quota: 50_000, timeout: time.Minute, batches: true,
			within: 10 * time.Minute, aborts: 3},
		"slow handler with small results": {records: 1500, size: 20, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perRecord: 100 * time.Millisecond, within: 4 * time.Minute, aborts: 3},
		"slow handler with larger results": {records: 1500, size: 100, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perRecord: 100 * time.Millisecond, within: 4 * time.Minute, aborts: 3},
		"handler that is as slow for one record": {records: 3000, size: 20, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perCall: 6 * time.Second, within: time.Minute},
		"the same after an outage": {records: 3000, size: 20, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perCall: 6 * time.Second, outage: 2 * time.Minute, within: 4 * time.Minute, aborts: 4},
		"handler with both kinds of time": {records: 3000, size: 20, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perCall: 5 * time.Second, perRecord: 15 * time.Millisecond, within: 3 * time.Minute, aborts: 2},
		"handler with time for one record only": {records: 20, size: 20, quota: unlimited, timeout: 10 * time.Second,
			batches: true, perRecord: 6 * time.Second, within: 5 * time.Minute, aborts: 2},
	}
	quick := []string{"quota, short timeout", "thin link to Kafka 3.9", "thinner link, long timeout", "slow brokers",
		"slow brokers after an outage, long timeout", "large batches", "slow handler with small results",
		"handler that is as slow for one record", "the same after an outage", "handler with time for one record only"}
	for name, b := range wiretest.QuickCases(t, backlogs, quick...) {
		t.Run(name, func(t *testing.T) { synctest.Test(t, b.run) })
	}
}

func TestAnIdlePipeEndsWithItsSession(t *testing.T) {
	for _, end := range []func(*txn.Session){func(s *txn.Session) { _ = s.Close() }, (*txn.Session).Abandon} {
		inPlant(t, 2, 1, func(t *testing.T, p *plant) {
			w := p.start("billing", "consumer", nil, txn.CommitEvery(30*time.Second))
			time.Sleep(45 * time.Second)
			end(w.s)
			synctest.Wait()
			select {
			case <-w.ended:
			default:
				t.Fatal("Pipe is still running")
			}
			require.ErrorIs(t, w.err, txn.ErrClosed)
		})
	}
}

func TestASlowCallThatFailsDoesNotShrinkLaterBatches(t *testing.T) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		p.write(1)
		failure := errRefused
		w := p.batching(func([]consumer.Record) (err error) {
			time.Sleep(32 * time.Second) // over half of the transaction timeout
			err, failure = failure, nil
			return err
		})
		time.Sleep(70 * time.Second)
		p.write(500)
		time.Sleep(70 * time.Second)
		require.Zero(t, p.lag())
		w.stop(t)
	})
}
