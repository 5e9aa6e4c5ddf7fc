package fakebroker_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// doomed is a test whose result and log are its caller's to choose and to read.
type doomed struct {
	*testing.T
	name     string
	failed   bool
	log      string
	cleanups []func()
}

func (d *doomed) Name() string                    { return d.name }
func (d *doomed) Failed() bool                    { return d.failed }
func (d *doomed) Cleanup(f func())                { d.cleanups = append(d.cleanups, f) }
func (d *doomed) Logf(format string, args ...any) { d.log += fmt.Sprintf(format, args...) }

func (d *doomed) end(failed bool) string {
	d.failed = failed
	for _, f := range slices.Backward(d.cleanups) {
		f()
	}
	return d.log
}

// reportAfter returns what a cluster prints for a test that fails after f.
func reportAfter(t *testing.T, f func(t *testing.T, k *fakebroker.Cluster), opts ...fakebroker.Option) (log string) {
	synctest.Test(t, func(t *testing.T) {
		d := &doomed{T: t}
		defer func() { log = d.end(true) }()
		f(t, fakebroker.Start(d, append([]fakebroker.Option{fakebroker.Topic("orders", 1)}, opts...)...))
	})
	t.Log(log)
	assert.LessOrEqual(t, len(strings.Split(log, "\n")), 40)
	return log
}

const secretValue = "card 4111"

// sendCarelessly is a service that drops its errors.
func sendCarelessly(t *testing.T, k *fakebroker.Cluster, r producer.Record, opts ...client.Option) {
	cl, err := client.New(append([]client.Option{client.Cluster(k), client.ClientID("shop"), client.Logger(nil)}, opts...)...)
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Abandon()

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if r.Value == nil {
		r.Value = []byte(secretValue)
	}
	_, _ = p.Send(ctx, r)
}

func TestTheReportNamesEachMistake(t *testing.T) {
	ann, order := fakebroker.User("ann", "hunter2"), producer.Record{Topic: "orders"}
	ca := fakebroker.NewAuthority()
	for name, c := range map[string]struct {
		cluster fakebroker.Option
		client  client.Option
		record  producer.Record
		want    string
	}{
		"a wrong password": {ann, client.SASL(sasl.Plain(sasl.User("ann", "hunter3"))), order,
			"refused: login at listener SASL_PLAINTEXT: Authentication failed: Invalid username or password"},
		"user and password swapped": {ann, client.SASL(sasl.SCRAM256(sasl.User("hunter2", "ann"))), order,
			"invalid credentials with SASL mechanism SCRAM-SHA-256"},
		"no login":          {ann, nil, order, "request before SASL authentication was finished"},
		"a login too many":  {nil, client.SASL(sasl.Plain(sasl.User("ann", "hunter2"))), order, "listener PLAINTEXT has no SASL"},
		"no TLS":            {fakebroker.TLS(ca.Server()), nil, order, "first record does not look like a TLS handshake"},
		"TLS to plain text": {nil, client.TLS(ca.Trust()), order, "TLS"},
		"a missing ACL": {fakebroker.ACLs(acl.Allow("User:ANONYMOUS", acl.Topic("orders"), acl.Describe),
			acl.Allow("User:ANONYMOUS", acl.Topic("other"), acl.Write)), nil, order, "refused: User:ANONYMOUS may not WRITE"},
		"a large batch": {fakebroker.Config("message.max.bytes", "50"), nil, order,
			"refused: Produce for topic orders from client shop: MESSAGE_TOO_LARGE: the batch for orders-0 has 77 bytes, max.message.bytes is 50"},
		"a timestamp": {nil, nil, producer.Record{Topic: "orders", Timestamp: time.Date(2024, 5, 1, 0, 0, 0, 0, time.UTC)},
			"INVALID_TIMESTAMP: the timestamp 2024-05-01T00:00:00Z is too far after the broker's time, 2000-01-01"},
		"no key": {fakebroker.Config("log.cleanup.policy", "compact"), nil, order, "cannot accept message without key"},
		"an unknown topic": {fakebroker.Config("auto.create.topics.enable", "false"), nil, producer.Record{Topic: "order"},
			"refused: Metadata for topic order from client shop"},
		"too few brokers": {fakebroker.Config("default.replication.factor", "3"), nil, producer.Record{Topic: "order"},
			"refused: automatic creation for topic order"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.cluster == nil {
				c.cluster = func(*fakebroker.Settings) {}
			}
			if c.client == nil {
				c.client = func(*client.Config) {}
			}
			log := reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) { sendCarelessly(t, k, c.record, c.client) }, c.cluster)
			assert.Contains(t, strings.Split(log, "\n")[1], c.want)
			assert.Equal(t, name == "a login too many", strings.Contains(log, "has no SASL"))
			assert.Contains(t, log, "topic orders: 1 partition, no record")
			assert.NotContains(t, log, "hunter")
			assert.NotContains(t, log, secretValue)
		})
	}
}

func TestTheReportMarksATopicThatAClientHasCreatedByMistake(t *testing.T) {
	log := reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) { sendCarelessly(t, k, producer.Record{Topic: "order"}) })
	assert.Contains(t, log, "refused: nothing")
	assert.Contains(t, log, "topic order: 1 partition, 1 record; it did not exist, and was created automatically")
}

func TestTheReportHasGroupsTransactionsAndFaults(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		log := reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) {
			k.Inject(fault.Produce().LoseResponse().Times(1))
			k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas).Times(1))
			k.Inject(fault.Fetch().Topic("order").Hang())
			cl := quietClient(t, k)
			defer cl.Close()
			s, err := txn.New(t.Context(), cl, "billing-1")
			require.NoError(t, err)
			order := producer.Record{Topic: "orders", Value: []byte(secretValue)}
			require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error { return tx.Submit(ctx, order, nil) }))

			for _, group := range []string{"done", "lagging"} {
				c, err := consumer.New(cl, consumer.Group(group), consumer.Topics("orders"), consumer.From(consumer.Earliest))
				require.NoError(t, err)
				_, err = c.Poll(t.Context(), 0)
				require.NoError(t, err)
				require.NoError(t, c.Commit(t.Context()))
				require.NoError(t, c.Close())
			}
			_, err = admin.New(cl).AlterGroupOffsets(t.Context(), "lagging", map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {}})
			require.NoError(t, err)

			_, err = admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: "wide", Partitions: 1, Replicas: 5})
			require.Error(t, err)
			k.Net().Delay(time.Millisecond, fakebroker.Clients)
			k.InjectDisk(fakebroker.DiskFault{Delay: time.Millisecond})
		}, fakebroker.Brokers(brokers))

		assert.Equal(t, 1, strings.Count(log, "refused:"), "neither faults nor routine errors are refusals")
		assert.Regexp(t, `(?s)refused: CreateTopics for topic wide .*INVALID_REPLICATION_FACTOR.*`+
			`group lagging: Empty, 0 members, 1 left; lag 2 in orders\ngroup done: Empty, 0 members, 1 left; lag 0 in orders\n`+
			`network fault k.Net\(\).Delay.*disk fault .*`+
			`fault rule "Produce times 1: [^\n]*": 1 hit\n.*NOT_ENOUGH_REPLICAS[^\n]*: 1 hit\n.*topic order: [^\n]*: 0 hits`, log)
	}
}

func TestTheReportOfALargeClusterIsShortAndHasEachPart(t *testing.T) {
	opts := []fakebroker.Option{fakebroker.Config("auto.create.topics.enable", "false")}
	for i := range 100 {
		opts = append(opts, fakebroker.Topic(fmt.Sprint("empty-", i), 1))
	}
	log := reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) {
		sendCarelessly(t, k, producer.Record{Topic: "orders"})
		require.NoError(t, k.AwaitTopic(t.Context(), "empty-99"))
		for i := range 200 {
			k.Inject(fault.Fetch().Topic(strings.Repeat("long\n", 500)).Hang())
			if i < 40 {
				sendCarelessly(t, k, producer.Record{Topic: fmt.Sprint("unknown-", i)})
			}
		}
		sendCarelessly(t, k, producer.Record{Topic: "orders", Timestamp: time.Now().Add(2 * time.Hour)})
		_, err := k.HangTransaction(t.Context(), "orders", 0, time.Now())
		require.NoError(t, err)
	}, opts...)

	assert.Less(t, len(log), 40*300)
	assert.Contains(t, strings.Split(log, "\n")[2], "INVALID_TIMESTAMP")
	assert.Regexp(t, `(?s)more refusals\n.*topic empty-99.*topic orders: 1 partition, 2 records, 1 hidden from read_committed.*and \d+ more topics\n.*and 1\d\d more fault rules$`, log)
}

func TestTheReportNeedsNoWorkingBroker(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		for want, trouble := range map[string]func(context.Context, *fakebroker.Cluster) error{
			"broker 1: the broker is paused":  func(ctx context.Context, k *fakebroker.Cluster) error { return k.Pause(ctx) },
			"broker 1: the broker is stopped": func(ctx context.Context, k *fakebroker.Cluster) error { return k.Kill(ctx) },
			"the test has closed the cluster": func(_ context.Context, k *fakebroker.Cluster) error { return k.Close() },
			"disk fault": func(_ context.Context, k *fakebroker.Cluster) error {
				k.InjectDisk(fakebroker.DiskFault{Delay: time.Hour})
				return nil
			},
		} {
			assert.Contains(t, reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) {
				cl := quietClient(t, k)
				_, err := txn.New(t.Context(), cl, "billing-1")
				require.NoError(t, err)
				require.NoError(t, cl.Close())
				require.NoError(t, trouble(t.Context(), k))
			}, fakebroker.Brokers(brokers)), want)
		}
	}
}

func TestOnlyTheClusterOfAFailedTestReports(t *testing.T) {
	suite, passing, failing := &doomed{T: t, name: "suite"}, &doomed{T: t, name: "suite/a"}, &doomed{T: t, name: "suite/b"}
	seeded := fakebroker.Start(suite, fakebroker.Topic("orders", 1))
	seeded.Fork(passing)
	seeded.Fork(failing)
	assert.Empty(t, passing.end(false))
	assert.Contains(t, failing.end(true), "responded to: no request of a client\ntopic orders")
	assert.Empty(t, suite.end(true), "it has only failed with its subtest")
}

func TestASharedClusterReportsIfItWasUsedBesideItsForks(t *testing.T) {
	suite, failing := &doomed{T: t}, &doomed{T: t}
	shared := fakebroker.Start(suite, fakebroker.Topic("orders", 1))
	shared.Fork(failing)
	sendCarelessly(t, shared, producer.Record{Topic: "orders"})
	assert.Contains(t, failing.end(true), "Its fork has seen")
	assert.Contains(t, suite.end(true), "Its cluster has seen")
}

func TestAPanicReportsBeforeADeferredClose(t *testing.T) {
	d := &doomed{T: t}
	assert.Panics(t, func() {
		k := fakebroker.Start(d, fakebroker.Topic("orders", 1))
		defer k.Close()
		panic("no record")
	})
	assert.Equal(t, 1, strings.Count(d.end(true), "topic orders: 1 partition, no record"))
}

func TestTheChecksOfOurOwnClientAreNoRefusals(t *testing.T) {
	assert.Contains(t, reportAfter(t, func(t *testing.T, k *fakebroker.Cluster) {
		c, err := consumer.New(quietClient(t, k, client.ClientID("pod")), consumer.Group("new"), consumer.Topics("orders"),
			consumer.RemoveFormerMembers())
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, _ = c.Poll(ctx, 0)
		require.NoError(t, c.Client().Close())

		k.Inject(fault.Any().Delay(time.Hour))
		cl := quietClient(t, k)
		defer cl.Close()
		_, err = admin.New(cl).ListGroups(t.Context(), admin.GroupFilter{})
		require.Error(t, err)
	}), "refused: nothing")
}

func TestTheWatchForTheTimeoutLeavesABubbleIdle(t *testing.T) {
	began := time.Now()
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		require.NoError(t, k.Stop(t.Context()))
		time.Sleep(100 * 365 * 24 * time.Hour)
		require.NoError(t, k.Restart(t.Context()))
	})
	assert.Less(t, time.Since(began), time.Minute)
}

// ownTB has the methods of fakebroker.TB. All others panic.
type ownTB struct {
	testing.TB
	t *testing.T
}

func (o ownTB) Helper()                           {}
func (o ownTB) Cleanup(f func())                  { o.t.Cleanup(f) }
func (o ownTB) Fatalf(format string, args ...any) { o.t.Fatalf(format, args...) }
func (o ownTB) Logf(format string, args ...any)   { o.t.Logf(format, args...) }

func TestTheReportNeedsNoMoreThanTheMethodsOfTB(t *testing.T) {
	for _, tb := range []fakebroker.TB{ownTB{t: t}, new(testing.T), new(testing.B)} {
		require.NoError(t, fakebroker.Start(tb).Close())
		require.NoError(t, fakebroker.Start(t).Fork(tb).Close())
	}
}

const hangEnv = "OTTLA_TEST_HANGS"

func TestHangsUntilTheTimeout(t *testing.T) {
	realTicks := time.Tick(20 * time.Millisecond) // a wait for it stops virtual time
	hang := func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		require.NoError(t, k.Stop(t.Context()))
		if os.Getenv(hangEnv) == "virtual" {
			time.Sleep(time.Hour) // ends the polls
		}
		require.NoError(t, k.Restart(t.Context()))
		if os.Getenv(hangEnv) == "virtual" {
			go func() { // without this brake, virtual time would keep a processor busy until the timeout
				for range realTicks {
					time.Sleep(3 * time.Second)
				}
			}()
		}
		if os.Getenv(hangEnv) == "frozen" {
			var mu sync.Mutex
			mu.Lock()
			time.AfterFunc(time.Second, mu.Lock)
		}
		_, _ = k.TopicRecords(t.Context(), "orders", 1)
	}
	switch os.Getenv(hangEnv) {
	case "":
		t.Skip("it never returns, so TestATimeoutComesAfterAReport runs it in a process of its own")
	case "real":
		hang(t)
	default:
		synctest.Test(t, hang)
	}
}

func TestATimeoutComesAfterAReport(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup
	defer all.Wait()
	for how, want := range map[string]string{"real": "topic orders: 1 partition", "virtual": "is about to time out", "frozen": "time stands still"} {
		all.Go(func() {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHangsUntilTheTimeout$", "-test.timeout", "4s")
			cmd.Env = append(os.Environ(), hangEnv+"="+how)
			out, _ := cmd.CombinedOutput()
			before, _, timedOut := strings.Cut(string(out), "panic: test timed out")
			assert.True(t, timedOut, "%s", out)
			assert.Equal(t, 1, strings.Count(before, "TestHangsUntilTheTimeout is about to time out"), before)
			assert.Contains(t, before, "the test waits for 1 record in topic orders")
			assert.Contains(t, before, want)
		})
	}
}

const stopsEnv = "OTTLA_TEST_STOPS_AND_HANGS"

// The report then comes from outside the bubble, where the context of the stopped broker must not be read.
func TestATimeoutReportsABrokerThatWasStoppedInFrozenTime(t *testing.T) {
	t.Parallel()
	if os.Getenv(stopsEnv) != "" {
		never := make(chan struct{}) // a wait for it stops virtual time
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
			require.NoError(t, k.Stop(t.Context()))
			<-never
		})
	}

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout", "4s")
	cmd.Env = append(os.Environ(), stopsEnv+"=1")
	out, _ := cmd.CombinedOutput()
	before, _, timedOut := strings.Cut(string(out), "panic: test timed out")
	assert.True(t, timedOut, "%s", out)
	assert.Contains(t, before, "broker 1: the broker is stopped")
}
