package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// row is a record of "orders". An empty value is a tombstone.
func row(key, value string) producer.Record {
	r := producer.Record{Topic: "orders", Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

func (fl *fleet) put(rows ...producer.Record) {
	fl.t.Helper()
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	for _, r := range rows {
		require.NoError(fl.t, p.Submit(fl.t.Context(), r, nil))
	}
	require.NoError(fl.t, p.Close())
}

// begin opens a transaction with these records.
func (fl *fleet) begin(id string, rows ...producer.Record) *txn.Tx {
	fl.t.Helper()
	s, err := txn.New(fl.t.Context(), fl.cl, id)
	require.NoError(fl.t, err)
	tx, err := s.Begin(fl.t.Context())
	require.NoError(fl.t, err)
	for _, r := range rows {
		_, err := tx.Send(fl.t.Context(), r)
		require.NoError(fl.t, err)
	}
	return tx
}

func (fl *fleet) table(opts ...consumer.Option) *consumer.Table[string, int] {
	fl.t.Helper()
	table, err := consumer.NewTable(within(fl.t, time.Minute), fl.cl, "orders", consumer.String, consumer.JSON[int], opts...)
	require.NoError(fl.t, err)
	return table
}

func requireRows(t *testing.T, table *consumer.Table[string, int], want map[string]int) {
	t.Helper()
	require.NoError(t, table.CaughtUp(within(t, time.Minute)))
	require.Equal(t, want, maps.Collect(table.All()))
	require.Equal(t, len(want), table.Len())
}

func TestBinaryKeysAreSeparateRowsOfATable(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.put(row("\xfe", "1"), row("\xff", "2"), row("\ufffd", "3"), row("\xfd", ""))
		requireRows(t, fl.table(), map[string]int{"\xfe": 1, "\xff": 2, "\ufffd": 3})
	})
}

func TestATableLoadsAndFollows(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		require.Zero(t, fl.table().Len())
		fl.put(row("a", "1"), row("b", "2"), row("a", "3"), row("b", ""), producer.Record{Topic: "orders", Value: []byte("7")})
		require.NoError(t, fl.begin("aborted", row("a", "9"), row("x", "9")).Abort(t.Context()))
		table := fl.table()
		require.Equal(t, map[string]int{"a": 3}, maps.Collect(table.All()))

		require.NoError(t, fl.begin("committed", row("a", ""), row("c", "4")).Commit(t.Context()))
		time.Sleep(time.Second)
		_, ok := table.Get("a")
		require.False(t, ok)
		require.NoError(t, table.Err())

		require.NoError(t, table.Close())
		require.ErrorIs(t, table.Err(), consumer.ErrClosed)
		require.ErrorIs(t, table.CaughtUp(t.Context()), consumer.ErrClosed)
		c, _ := table.Get("c")
		require.Equal(t, 4, c)
	})
}

// OTTLA_EFFORT sets the number of keys.
func TestALargeTableIsReadyBehindAnOpenTransaction(t *testing.T) {
	tableKeys := wiretest.Amount(t, 10_000)
	withFleet(t, 4, func(t *testing.T, fl *fleet) {
		open := fl.begin("open", row("open", "1").To(0), row("open", "1").To(3))
		var rows []producer.Record
		for i := range tableKeys + 100 {
			rows = append(rows, row(strconv.Itoa(i%tableKeys), strconv.Itoa(i)))
		}
		fl.put(rows...)

		_, err := consumer.NewTable(within(t, time.Second), fl.cl, "orders", consumer.String, consumer.JSON[int])
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "an open transaction blocks orders-0 at offset 0")

		time.AfterFunc(15*time.Second, func() { _ = open.Abort(context.Background()) })
		table := fl.table()
		require.Equal(t, tableKeys, table.Len())
		for key, value := range table.All() {
			i, _ := strconv.Atoi(key)
			if i < 100 {
				i += tableKeys
			}
			if value != i {
				t.Fatalf("%s is %d", key, value)
			}
		}
	})
}

func TestAnIdleTableAsksNoMoreThanAPlainConsumer(t *testing.T) {
	requests := func(open func(*fleet)) (n int64) {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			open(fl)
			count := func() int64 {
				return fl.k.Requests(wire.KeyFetch) + fl.k.Requests(wire.KeyMetadata) + fl.k.Requests(wire.KeyListOffsets)
			}
			time.Sleep(time.Second + 10*time.Millisecond)
			before := count()
			time.Sleep(time.Minute)
			n = count() - before
		})
		return n
	}
	plain := requests(func(fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.Topics("orders"))
		require.NoError(t, err)
		idle(fl.t, c)
	})
	require.Positive(t, plain)
	require.LessOrEqual(t, requests(func(fl *fleet) { fl.table() }), plain)
}

func TestKeysOfATableMoveToNewPartitions(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		early := fl.table()
		fl.put(row("moved", "1"), row("deleted", "1"), row("stays", "1"))
		// The old values come last when the next table is loaded.
		open := fl.begin("open", row("other", "1"))
		fl.put(row("moved", "2"), row("deleted", "2"))
		time.Sleep(time.Second)
		fl.grow(2, 0)
		fl.cl.RefreshMetadata()
		time.Sleep(time.Second)
		fl.put(row("moved", "3").To(1), row("deleted", "").To(1))
		time.AfterFunc(5*time.Second, func() { _ = open.Abort(context.Background()) })
		want := map[string]int{"moved": 3, "stays": 1}
		requireRows(t, fl.table(), want)
		requireRows(t, early, want)
	})
}

func TestATableIsLoadedAgainFromAReplacedTopic(t *testing.T) {
	for _, away := range []time.Duration{0, time.Minute} {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			fl.put(row("old", "1"), row("older", "1"))
			table := fl.table()
			fl.recreate(away, 0)
			fl.put(row("new", "2").To(0))
			requireRows(t, table, map[string]int{"new": 2})
			require.NoError(t, table.Err())
		}, fakebroker.Config("auto.create.topics.enable", "false"))
	}
}

func TestATableOfADeletedTopicSaysSo(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.put(row("a", "1"))
		table := fl.table()
		_, err := fl.admin().DeleteTopics(t.Context(), "orders")
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.ErrorContains(t, table.Err(), "topic orders does not exist")
		require.Equal(t, 1, table.Len())
		_, err = consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, consumer.String)
		require.ErrorIs(t, err, client.ErrUnknownTopic)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestATableReportsRowsThatCannotBeDecoded(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.put(row("a", "bad"), row("a", "1"), row("b", "2"))
		table := fl.table()
		fl.put(row("b", "bad"))
		requireRows(t, table, map[string]int{"a": 1})
		var bad *consumer.DecodeError
		require.ErrorAs(t, table.Err(), &bad)
		require.Equal(t, int64(3), bad.Record.Offset)
		time.Sleep(time.Minute)
		health := fl.cl.Health(t.Context())
		require.True(t, health.OK, "all processes have the bad row")
		require.Len(t, health.Waits, 1)
		require.ErrorContains(t, health.Waits[0].Err, "orders-0 offset 3")
		_, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, consumer.JSON[int])
		require.ErrorAs(t, err, &bad)

		fl.put(row("b", ""))
		requireRows(t, table, map[string]int{"a": 1})
		require.NoError(t, table.Err())
		require.True(t, fl.cl.Health(t.Context()).OK)
	})
}

type registryDown struct{ error }

func (registryDown) Unavailable() bool { return true }

func TestATableWaitsForTheSourceOfItsDecoder(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.put(row("a", "1"))
		up, calls := time.Now().Add(time.Minute), atomic.Int32{}
		decode := func(topic string, h consumer.Headers, data []byte) (int, error) {
			if calls.Add(1); time.Now().Before(up) {
				return 0, registryDown{errors.New("503 from the registry")}
			}
			return consumer.JSON[int](topic, h, data)
		}
		_, err := consumer.NewTable(within(t, time.Second), fl.cl, "orders", consumer.String, decode)
		require.ErrorContains(t, err, "503 from the registry")
		table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, decode)
		require.NoError(t, err)
		require.Equal(t, map[string]int{"a": 1}, maps.Collect(table.All()))
		require.Less(t, calls.Load(), int32(30))
	})
}

func TestATableRefusesOptionsThatWouldLeaveRowsOut(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		for key, o := range map[string]consumer.Option{"group.id": consumer.Group("g"), "auto.offset.reset": consumer.From(consumer.Latest),
			"Topics": consumer.Topics("other"), "isolation.level": consumer.Isolation(consumer.ReadUncommitted), "UntilEnd": consumer.UntilEnd()} {
			_, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, consumer.String, o)
			require.ErrorContains(t, err, key)
		}
	})
}

func TestATableEndsWithItsClient(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		table := fl.table()
		require.NoError(t, fl.cl.Close())
		synctest.Wait()
		require.ErrorIs(t, table.Err(), consumer.ErrClosed)
	})
}

func TestADecoderThatHangsHoldsNeitherNewTableNorClose(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		goOn := make(chan struct{})
		defer close(goOn)
		hang := func(string, consumer.Headers, []byte) (int, error) { <-goOn; return 0, nil }
		table, err := consumer.NewTable(t.Context(), fl.cl, "orders", consumer.String, hang)
		require.NoError(t, err)
		fl.put(row("a", "1"))
		_, err = consumer.NewTable(within(t, time.Second), fl.cl, "orders", consumer.String, hang)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, table.Close(), "decoder")
	})
}

// cutOff returns a client, and a function that cuts its connections or lets it connect again.
func (fl *fleet) cutOff() (cl *client.Client, cut func(bool)) {
	var mu sync.Mutex
	var conns []net.Conn
	off := false
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := fl.k.DialContext(ctx, network, addr)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && off {
			return nil, errors.Join(errors.New("no route to the host"), conn.Close())
		}
		if err == nil {
			conns = append(conns, conn)
		}
		return conn, err
	}
	cl, err := client.New(client.Cluster(fl.k), client.Dialer(dial), client.Logger(nil))
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() { cl.Close() })
	return cl, func(now bool) {
		mu.Lock()
		defer mu.Unlock()
		off = now
		for _, conn := range conns {
			conn.Close()
		}
	}
}

func TestATableThatMayHaveMissedATombstoneIsLoadedAgain(t *testing.T) {
	prices := fakebroker.TopicSpec{Name: "prices", Partitions: 1,
		Configs: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "300000"}}
	price := func(key, value string) producer.Record {
		r := row(key, value)
		r.Topic = "prices"
		return r
	}
	for away, loads := range map[time.Duration]int64{2 * time.Minute: 1, 7 * time.Minute: 2} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.put(price("ann", "1"), price("bob", "2"))
			cl, cut := fl.cutOff()
			var anns atomic.Int64
			key := func(topic string, h consumer.Headers, data []byte) (string, error) {
				if string(data) == "ann" {
					anns.Add(1)
				}
				return string(data), nil
			}
			table, err := consumer.NewTable(t.Context(), cl, "prices", key, consumer.JSON[int], consumer.MaxWait(5*time.Second))
			require.NoError(t, err)
			time.Sleep(6 * time.Minute) // an idle table is not behind
			cut(true)
			fl.put(price("bob", ""), price("cat", "3"))
			require.NoError(t, fl.k.Compact(t.Context(), "prices"))
			time.Sleep(away)
			fl.put(price("cat", "4"))
			require.NoError(t, fl.k.Compact(t.Context(), "prices"))
			cut(false)
			require.NoError(t, table.CaughtUp(within(t, time.Minute)))
			require.Equal(t, map[string]int{"ann": 1, "cat": 4}, maps.Collect(table.All()))
			require.NoError(t, table.Err())
			require.Equal(t, loads, anns.Load())
		}, fakebroker.TopicWith(prices))
	}
}

func TestATableIsNotLoadedAgainIfTombstonesStayForEver(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "prices", 0, 1)
		cl, cut := fl.cutOff()
		var calls atomic.Int64
		count := func(string, consumer.Headers, []byte) (int, error) { return int(calls.Add(1)), nil }
		table, err := consumer.NewTable(t.Context(), cl, "prices", consumer.String, count)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		cut(true)
		time.Sleep(time.Minute)
		cut(false)
		time.Sleep(time.Minute)
		require.NoError(t, table.CaughtUp(within(t, time.Minute)))
		require.EqualValues(t, 1, calls.Load(), "Redpanda shows delete.retention.ms=-1")
	}, fakebroker.Profile("redpanda"), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "prices", Partitions: 1,
		Configs: map[string]string{"cleanup.policy": "compact"}}))
}

func TestATableThatLoadsSlowlyWarnsAndIsLoadedOnce(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "prices", 0, 60)
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		var calls atomic.Int64
		slow := func(string, consumer.Headers, []byte) (int, error) {
			time.Sleep(time.Second)
			return int(calls.Add(1)), nil
		}
		table, err := consumer.NewTable(within(t, 2*time.Minute), cl, "prices", consumer.String, slow)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.NoError(t, table.Err())
		require.EqualValues(t, 60, calls.Load())
		require.Len(t, log.Lines("raise delete.retention.ms"), 1)
	}, fakebroker.TopicWith(fakebroker.TopicSpec{Name: "prices", Partitions: 1,
		Configs: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}}))
}
