package interop

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Three pods take 200 orders a second with one key. The test prints how long the records take from the call of Do to a
// reader, and requires only that each arrives once and in its pod's order. OTTLA_EFFORT sets the seconds.
func TestJournalWithOneBusyKey(t *testing.T) {
	long(t)
	dsn := startPostgres(t)
	_, err := openDatabase(t, "pgx", dsn).Exec(journal.PostgresSchema + `CREATE TABLE orders (id TEXT)`)
	require.NoError(t, err)
	for name, deploy := range map[string]bool{"steady": false, "rolling deploy": true} {
		t.Run(name, func(t *testing.T) {
			b := &busyKey{t: t, dsn: dsn, topic: fmt.Sprintf("journal-%08x", rand.Uint32())}
			b.run(time.Duration(wiretest.Amount(t, 5))*time.Second, deploy)
		})
	}
}

type busyKey struct {
	t          *testing.T
	dsn, topic string
	pods       [3]atomic.Pointer[journal.Journal]
	calls      [3]sync.Mutex // a pod leaves the load balancer before it closes
}

const busyKeyInterval = 15 * time.Millisecond // of each pod

func (b *busyKey) startPod() *journal.Journal {
	db, err := sql.Open("pgx", b.dsn)
	require.NoError(b.t, err)
	b.t.Cleanup(func() { db.Close() })
	db.SetMaxIdleConns(10)
	j, err := journal.Open(b.t.Context(), newClient(b.t, kafkaAddr), journal.Postgres(db), b.topic)
	require.NoError(b.t, err)
	return j
}

func (b *busyKey) run(d time.Duration, deploy bool) {
	t, cl := b.t, newClient(b.t, kafkaAddr)
	createTopic(t, cl, admin.NewTopic{Name: b.topic, Partitions: 1})
	for i := range b.pods {
		b.pods[i].Store(b.startPod())
	}
	require.NoError(t, b.order(0, "warm")) // Apache Kafka makes the topics of its coordinators
	c, err := consumer.New(cl, consumer.Topics(b.topic), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	defer c.Close()

	each, began := int(d/busyKeyInterval), time.Now()
	var work sync.WaitGroup
	defer work.Wait()
	for pod := range b.pods {
		work.Go(func() {
			for i := range each {
				time.Sleep(time.Until(began.Add(time.Duration(i) * busyKeyInterval)))
				assert.NoError(t, b.order(pod, fmt.Sprint(pod, i), journal.NoWait()))
			}
		})
	}
	if deploy {
		work.Go(func() { b.replacePods(d) })
	}

	delays := b.read(c, each)
	t.Logf("%d records in %s: half within %s, 99 %% within %s, all within %s", len(delays), time.Since(began).Round(100*time.Millisecond),
		delays[len(delays)/2], delays[len(delays)*99/100], delays[len(delays)-1])
}

func (b *busyKey) order(pod int, id string, opts ...journal.DoOption) error {
	b.calls[pod].Lock()
	defer b.calls[pod].Unlock()
	r := producer.Record{Topic: b.topic, Key: []byte("largest"), Value: []byte(id), Timestamp: time.Now()}
	return b.pods[pod].Load().Do(b.t.Context(), func(ctx context.Context, tx *journal.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id) VALUES ($1)`, id); err != nil {
			return err
		}
		return tx.Submit(r)
	}, opts...)
}

// replacePods begins with the oldest one, which is the sender.
func (b *busyKey) replacePods(within time.Duration) {
	for i := range b.pods {
		time.Sleep(within / 5)
		next := b.startPod()
		b.calls[i].Lock()
		old := b.pods[i].Swap(next)
		b.calls[i].Unlock()
		assert.NoError(b.t, old.Close())
	}
}

// read returns the delays of the records in ascending order.
func (b *busyKey) read(c *consumer.Consumer, each int) (delays []time.Duration) {
	ctx, cancel := context.WithTimeout(b.t.Context(), testTimeout+time.Duration(each)*busyKeyInterval)
	defer cancel()
	var next [len(b.pods)]int
	for r, err := range c.Records(ctx) {
		require.NoError(b.t, err)
		var pod, i int
		if _, err := fmt.Sscan(string(r.Value), &pod, &i); err != nil {
			continue
		}
		require.Equal(b.t, next[pod], i, "pod %d", pod)
		next[pod]++
		delays = append(delays, time.Since(r.Timestamp).Round(time.Millisecond))
		if len(delays) == each*len(next) {
			break
		}
	}
	require.Len(b.t, delays, each*len(next))
	slices.Sort(delays)
	return delays
}
