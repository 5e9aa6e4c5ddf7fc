package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// ways are the loops that end with UntilEnd. Each returns the values that it read.
var ways = map[string]func(ctx context.Context, c *consumer.Consumer) ([]string, error){
	"Records": func(ctx context.Context, c *consumer.Consumer) (got []string, err error) {
		for r, err := range c.Records(ctx) {
			if err != nil {
				return got, err
			}
			got = append(got, string(r.Value))
		}
		return got, nil
	},
	"Batches": func(ctx context.Context, c *consumer.Consumer) (got []string, err error) {
		for b, err := range c.Batches(ctx) {
			if err != nil {
				return got, err
			}
			for r := range b.Records() {
				got = append(got, string(r.Value))
			}
		}
		return got, nil
	},
	"Poll": func(ctx context.Context, c *consumer.Consumer) (got []string, err error) {
		for {
			rs, err := c.Poll(ctx, 7)
			if errors.Is(err, io.EOF) {
				return got, nil
			}
			if err != nil {
				return got, err
			}
			for _, r := range rs {
				got = append(got, string(r.Value))
			}
		}
	},
	"Run": func(ctx context.Context, c *consumer.Consumer) (got []string, err error) {
		var mu sync.Mutex
		failed := map[string]bool{}
		err = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			mu.Lock()
			defer mu.Unlock()
			if v := string(r.Value); len(v)%2 == 0 && !failed[v] {
				failed[v] = true
				return errors.New("once more")
			}
			got = append(got, string(r.Value))
			return nil
		})
		return got, err
	},
	"Serve": func(ctx context.Context, c *consumer.Consumer) (got []string, err error) {
		var mu sync.Mutex
		err = c.Serve(ctx, func(ctx context.Context, cl *consumer.Claim) error {
			for r, err := range cl.Records(ctx) {
				if err != nil {
					return err
				}
				mu.Lock()
				got = append(got, string(r.Value))
				mu.Unlock()
			}
			return nil
		})
		return got, err
	},
}

// logs has a topic of each kind, and what a loop from the beginning reads of it at each isolation level.
type logs struct {
	cl          *client.Client
	p           *producer.Producer
	open        *txn.Session
	committed   map[string][]string
	uncommitted map[string][]string
}

func values(from, to int) (out []string) {
	for i := range to - from {
		out = append(out, fmt.Sprint(from+i))
	}
	return out
}

func (l *logs) send(t testing.TB, topic string, list []string) {
	for i, v := range list {
		_, err := l.p.Send(t.Context(), producer.Record{Topic: topic, Value: []byte(v)}.To(int32(i%2)))
		require.NoError(t, err)
	}
}

func newLogs(t testing.TB, k *fakebroker.Cluster, cl *client.Client) *logs {
	l := &logs{cl: cl}
	var err error
	l.p, err = producer.New(cl)
	require.NoError(t, err)
	l.send(t, "plain", values(0, 20))
	l.send(t, "mixed", values(0, 10))
	s, err := txn.New(t.Context(), cl, "t")
	require.NoError(t, err)
	transaction := func(topic string, list []string, fail error) {
		err := s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			for i, v := range list {
				if _, err := tx.Send(ctx, producer.Record{Topic: topic, Value: []byte(v)}.To(int32(i%2))); err != nil {
					return err
				}
			}
			return fail
		})
		require.ErrorIs(t, err, fail)
	}
	abort := errors.New("abort")
	transaction("mixed", values(10, 20), nil)
	transaction("mixed", values(20, 30), abort)
	transaction("aborted", values(0, 10), abort)
	transaction("open", values(0, 10), nil)
	require.NoError(t, s.Close())
	_, err = k.AwaitTransaction(t.Context(), "t", fakebroker.TransactionCommits(2)) // the markers are written after the EndTxn response
	require.NoError(t, err)
	l.open, err = txn.New(t.Context(), cl, "open")
	require.NoError(t, err)
	tx, err := l.open.Begin(t.Context())
	require.NoError(t, err)
	for i, v := range values(10, 20) {
		_, err := tx.Send(t.Context(), producer.Record{Topic: "open", Value: []byte(v)}.To(int32(i%2)))
		require.NoError(t, err)
	}
	l.send(t, "open", values(20, 30)) // behind the open transaction
	l.uncommitted = map[string][]string{"empty": nil, "plain": values(0, 20), "mixed": values(0, 30), "aborted": values(0, 10), "open": values(0, 30)}
	l.committed = map[string][]string{"empty": nil, "plain": values(0, 20), "mixed": values(0, 20), "aborted": nil, "open": values(0, 10)}
	return l
}

func (l *logs) close(t testing.TB) {
	require.NoError(t, l.open.Close())
	require.NoError(t, l.p.Close())
}

func logTopics() (opts []fakebroker.Option) {
	for _, name := range []string{"empty", "plain", "mixed", "aborted", "open"} {
		opts = append(opts, fakebroker.Topic(name, 2))
	}
	return opts
}

func inOrder(list []string) []string {
	slices.Sort(list)
	return list
}

func TestUntilEndReadsWhatIsThere(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		l := newLogs(t, k, cl)
		for level, want := range map[consumer.IsolationLevel]map[string][]string{consumer.ReadCommitted: l.committed, consumer.ReadUncommitted: l.uncommitted} {
			for topic, want := range want {
				for way, read := range ways {
					for _, kind := range []string{"alone", "assigned", "member", "offsets"} {
						if (way == "Run" || way == "Serve") && (kind == "alone" || kind == "assigned") {
							continue // they need a group
						}
						name := fmt.Sprint(way, " ", kind, " ", topic, " ", level)
						opts := []consumer.Option{consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.Isolation(level), consumer.UntilEnd()}
						if kind == "assigned" || kind == "offsets" {
							opts[0] = consumer.Assign(topic, 0, 1)
						}
						if kind == "member" || kind == "offsets" {
							opts = append(opts, consumer.Group(name))
						}
						c, err := consumer.New(cl, opts...)
						require.NoError(t, err)
						ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
						got, err := read(ctx, c)
						require.NoError(t, err, name)
						require.Equal(t, inOrder(slices.Clone(want)), inOrder(got), name)
						got, err = read(ctx, c)
						require.NoError(t, err, name)
						require.Empty(t, got, "%s: the second time", name)
						cancel()
						require.NoError(t, c.Close(), name)
					}
				}
			}
		}
		l.close(t)
	}, logTopics()...)
}

// TestUntilEndLeavesWhatIsWrittenMeanwhile writes while a loop reads. The next loop gets that.
func TestUntilEndLeavesWhatIsWrittenMeanwhile(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		l := &logs{cl: cl}
		var err error
		l.p, err = producer.New(cl)
		require.NoError(t, err)
		for group, topic := range map[string]string{"": "plain", "g": "mixed"} {
			l.send(t, topic, values(0, 100))
			c, err := consumer.New(cl, consumer.Topics(topic), groupIfNamed(group), consumer.From(consumer.Earliest), consumer.UntilEnd())
			require.NoError(t, err)
			n, later := 0, 0
			for r, err := range c.Records(t.Context()) {
				require.NoError(t, err)
				require.Less(t, len(r.Value), 4)
				if n++; n%10 == 0 {
					l.send(t, topic, values(1000, 1004))
				}
			}
			for r, err := range c.Records(t.Context()) {
				require.NoError(t, err)
				require.Len(t, r.Value, 4)
				later++
			}
			require.Equal(t, []int{100, 40}, []int{n, later})
			require.NoError(t, c.Close())
		}
		require.NoError(t, l.p.Close())
	}, logTopics()...)
}

func TestUntilEndOfATopicThatDoesNotExist(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		for _, group := range []string{"", "g"} {
			c, err := consumer.New(cl, consumer.Topics("plian"), groupIfNamed(group), consumer.UntilEnd())
			require.NoError(t, err)
			_, err = ways["Records"](t.Context(), c)
			require.ErrorIs(t, err, client.ErrUnknownTopic)
			require.ErrorContains(t, err, "plian")
			require.NoError(t, c.Close())
		}
	}, append(logTopics(), fakebroker.Config("auto.create.topics.enable", "false"))...)
}

// TestUntilEndOfMembers has three members for two partitions: each loop ends, also the one that gets nothing.
func TestUntilEndOfMembers(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		l := &logs{cl: cl}
		var err error
		l.p, err = producer.New(cl)
		require.NoError(t, err)
		l.send(t, "plain", values(0, 500))
		for _, protocol := range []string{"classic", "consumer"} {
			var mu sync.Mutex
			var all []string
			var work sync.WaitGroup
			for range 3 {
				c, err := consumer.New(cl, consumer.Topics("plain"), consumer.Group(protocol), consumer.GroupProtocol(protocol), consumer.From(consumer.Earliest), consumer.UntilEnd())
				require.NoError(t, err)
				work.Go(func() {
					got, err := ways["Records"](t.Context(), c)
					require.NoError(t, err)
					mu.Lock()
					all = append(all, got...)
					mu.Unlock()
					require.NoError(t, c.Close())
				})
			}
			work.Wait()
			require.Equal(t, inOrder(values(0, 500)), inOrder(all), protocol)
		}
		require.NoError(t, l.p.Close())
	}, logTopics()...)
}
