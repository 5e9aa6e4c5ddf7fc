package interop

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// badLoad is a topic of one partition, a group of that name, and a handler that fails for one record in so many.
type badLoad struct {
	*testing.T
	cl    *client.Client
	name  string
	oneIn int64

	done    atomic.Int64 // good records
	mu      sync.Mutex
	longest time.Duration // from the timestamp of a good record until it was done
}

func newBadLoad(t *testing.T, oneIn int64) *badLoad {
	l := &badLoad{T: t, cl: newClient(t, kafkaAddr), name: fmt.Sprintf("bad-records-%08x", rand.Uint32()), oneIn: oneIn}
	for _, suffix := range []string{"", "-dead", "-out"} {
		createTopic(t, l.cl, admin.NewTopic{Name: l.name + suffix, Partitions: 1, Replicas: 1})
	}
	return l
}

func (l *badLoad) isBad(r consumer.Record) bool { return r.Offset%l.oneIn == 3 }

var errBadRecord = errors.New("the record is bad")

func (l *badLoad) handleBatch(_ context.Context, batch []consumer.Record) error {
	if slices.ContainsFunc(batch, l.isBad) {
		return errBadRecord
	}
	l.done.Add(int64(len(batch)))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longest = max(l.longest, time.Since(batch[0].Timestamp))
	return nil
}

func (l *badLoad) handle(ctx context.Context, r consumer.Record) error {
	return l.handleBatch(ctx, []consumer.Record{r})
}

// start calls work with a new consumer of a topic, and returns the function that stops it.
func (l *badLoad) start(topic string, work func(context.Context, *consumer.Consumer) error) (stop func()) {
	c, err := consumer.New(l.cl, consumer.Group(topic), consumer.Topics(topic))
	require.NoError(l, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { assert.ErrorIs(l, work(ctx, c), context.Canceled) })
	stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		assert.NoError(l, c.Close())
	})
	l.Cleanup(stop)
	eventually(l, "the consumer has its partition", func() bool { return len(c.Partitions()) == 1 })
	return stop
}

func (l *badLoad) run(ctx context.Context, c *consumer.Consumer) error {
	return c.Run(ctx, l.handle, consumer.DeadLetter(l.name+"-dead"))
}

func (l *badLoad) runBatches(ctx context.Context, c *consumer.Consumer) error {
	return c.RunBatches(ctx, l.handleBatch, consumer.DeadLetter(l.name+"-dead"), consumer.Concurrency(2))
}

// transform counts a record as done when a reader has its output.
func (l *badLoad) transform(ctx context.Context, c *consumer.Consumer) error {
	s, err := txn.New(ctx, l.cl, l.name)
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		if l.isBad(r) {
			return nil, errBadRecord
		}
		return []producer.Record{{Topic: l.name + "-out", Key: r.Key, Timestamp: r.Timestamp}}, nil
	}, consumer.DeadLetter(l.name+"-dead"))
}

// write sends records with keys of their own at a steady rate. It returns how many were good.
func (l *badLoad) write(rate, seconds, size int) (good int64) {
	p, err := producer.New(l.cl)
	require.NoError(l, err)
	began, value := time.Now(), make([]byte, size)
	for i := range int64(rate * seconds) {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		require.NoError(l, p.Submit(l.Context(), producer.Record{Topic: l.name, Key: fmt.Append(nil, i), Value: value}, nil))
		if i%l.oneIn != 3 {
			good++
		}
	}
	require.NoError(l, p.Close())
	return good
}

// The amount is the seconds of traffic. With a hard limit of 1,000 records, the delays would grow by about that much.
func TestBadRecordsDoNotHoldUpAWorker(t *testing.T) {
	long(t)
	t.Parallel()
	for name, of := range map[string]struct {
		rate, size int
		oneIn      int64
		work       func(*badLoad, context.Context, *consumer.Consumer) error
		delay      time.Duration
	}{
		"one in 10,000":      {1000, 10, 10_000, (*badLoad).run, 20 * time.Second},
		"2 kB":               {1000, 2000, 10_000, (*badLoad).run, 20 * time.Second},
		"one in 100":         {1000, 2000, 100, (*badLoad).run, 20 * time.Second},
		"a fifth":            {30, 10, 5, (*badLoad).run, 20 * time.Second},
		"concurrent batches": {1000, 10, 10_000, (*badLoad).runBatches, time.Minute}, // a failing batch waits as a whole
		"Transform":          {1000, 10, 10_000, (*badLoad).transform, time.Minute},  // and so does later output
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newBadLoad(t, of.oneIn)
			l.start(l.name, func(ctx context.Context, c *consumer.Consumer) error { return of.work(l, ctx, c) })
			if name == "Transform" {
				l.start(l.name+"-out", func(ctx context.Context, c *consumer.Consumer) error {
					return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
						r.Offset = 0 // never bad
						return l.handle(ctx, r)
					})
				})
			}

			good := l.write(of.rate, wiretest.Amount(t, 90), of.size)
			waiting := good - l.done.Load()
			eventually(t, "the good records are done", func() bool { return l.done.Load() == good })
			l.mu.Lock()
			defer l.mu.Unlock()
			t.Logf("%d of %d good records wait at the end; the longest delay is %s", waiting, good, l.longest)
			require.Less(t, l.longest, of.delay)
		})
	}
}

// upgrading.md says so.
func TestAJavaMemberRepeatsTheRecordsAfterOneThatIsLeftBehind(t *testing.T) {
	long(t)
	t.Parallel()
	l := newBadLoad(t, 1_000_000)
	stop := l.start(l.name, func(ctx context.Context, c *consumer.Consumer) error {
		return c.Run(ctx, l.handle, consumer.Attempts(1000))
	})
	good := l.write(1000, 5, 10)
	eventually(t, "the good records are done", func() bool { return l.done.Load() == good })
	stop()

	out, err := javaCommand(t.Context(), consoleReader, "--bootstrap-server", kafkaAddr, "--topic", l.name, "--group", l.name,
		"--max-messages", "4997", "--formatter-property", "print.key=true", "--formatter-property", "print.value=false").Output()
	require.NoError(t, err)
	keys := strings.Fields(string(out))
	require.Len(t, keys, 4997)
	for i, key := range keys {
		require.Equal(t, strconv.Itoa(3+i), key)
	}
}
