package producer_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/internal/sizing"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// kilobyte returns a record of 1,000 bytes that begins with its number. Half of it does not compress.
func kilobyte(i int) producer.Record {
	value := fmt.Appendf(make([]byte, 0, 1000), "%06d", i)[:1000]
	_, _ = rand.NewChaCha8([32]byte(value)).Read(value[500:])
	return producer.Record{Topic: "orders", Value: value}
}

// submitNumbered submits n numbered records to partition 0, and checks that each gets its number as its offset.
func submitNumbered(t *testing.T, p *producer.Producer, first, n int) {
	for i := first; i < first+n; i++ {
		err := p.Submit(t.Context(), kilobyte(i).To(0), func(a producer.Ack, err error) {
			if err != nil || a.Offset != int64(i) {
				t.Errorf("record %d has offset %d and error %v", i, a.Offset, err)
			}
		})
		if err != nil {
			t.Fatalf("Submit of record %d: %v", i, err)
		}
	}
}

// slowLogs returns a peer that takes a while for each Produce request.
func slowLogs(t *testing.T, delay time.Duration) *logs {
	l := newLogs(t, "orders")
	l.setFault(func(int, *message.ProduceRequest) misdeed { return misdeed{delay: delay} })
	return l
}

func (l *logs) largestBatch(partition int32) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.part("orders", partition).largest
}

func TestOnlyBatchesWithoutASizeGrow(t *testing.T) {
	for name, x := range map[string]struct {
		option producer.Option
		full   int
	}{
		"no size":        {nil, 240 << 10},
		"another field":  {func(c *producer.Config) { c.MaxBlock = time.Hour }, 240 << 10},
		"not idempotent": {producer.Acks(producer.AcksLeader), 240 << 10},
		"small requests": {producer.MaxRequestSize(50_000), 50_000},
		"small buffer":   {producer.BufferMemory(512 << 10), 120 << 10},
		"option":         {producer.BatchSize(16384), 16384},
		"field":          {func(c *producer.Config) { c.BatchSize *= 2 }, 32768},
		"whole config":   {func(c *producer.Config) { *c = producer.DefaultConfig() }, 240 << 10},
		"property":       {producer.Properties(map[string]string{"batch.size": "16384"}), 16384},
		"larger":         {producer.BatchSize(40_000), 40_000},
		"no acks":        {producer.Acks(producer.AcksNone), 16384},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := slowLogs(t, time.Millisecond)
			p := l.producer(x.option)
			require.Contains(t, []int{16384, x.full}, p.Config().BatchSize, name)
			_, err := p.Send(t.Context(), kilobyte(0).To(0)) // shows that the broker is near
			require.NoError(t, err)
			for i := range 2500 {
				require.NoError(t, p.Submit(t.Context(), kilobyte(i).To(0), nil))
			}
			require.NoError(t, p.Flush(t.Context()))
			time.Sleep(time.Second) // for acks=0
			require.LessOrEqual(t, l.largestBatch(0), x.full, name)
			require.Greater(t, l.largestBatch(0), x.full-1100, name)
			require.Zero(t, producer.BufferUsed(p), name)
		})
	}
}

func TestABatchDoesNotWaitToGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := slowLogs(t, time.Second)
		p := l.producer(producer.Linger(time.Minute))
		submitNumbered(t, p, 0, 16)
		time.Sleep(time.Millisecond)
		submitNumbered(t, p, 16, 40)
		time.Sleep(time.Second)
		require.Len(t, l.records("orders", 0), 16, "16 KiB go to an idle broker at once")
		time.Sleep(time.Second)
		require.Len(t, l.records("orders", 0), 56, "the next batch follows the response")
	})
}

func TestGrowingBatchesKeepRecordsWithoutAKeySpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := slowLogs(t, time.Second)
		p := l.producer()
		for i := range 200 {
			require.NoError(t, p.Submit(t.Context(), kilobyte(i), nil))
		}
		require.NoError(t, p.Flush(t.Context()))
		for i := range int32(3) {
			require.Less(t, len(l.records("orders", i)), 140, "the partition changes after 32 KiB")
		}
	})
}

func TestTheLimitOfATopicIsLearned(t *testing.T) {
	for _, x := range []struct {
		limit   int
		code    errcode.Code
		version int16
		opts    []producer.Option
	}{
		{20_000, errcode.MessageTooLarge, 13, nil},
		{3000, errcode.MessageTooLarge, 13, nil},
		{100_000, errcode.RecordListTooLarge, 3, nil},
		{20_000, errcode.MessageTooLarge, 13, []producer.Option{producer.Compression(producer.LZ4)}},
		{20_000, errcode.MessageTooLarge, 13, []producer.Option{func(c *producer.Config) { c.Retries = 0 }}},
		{20_000, errcode.MessageTooLarge, 13, []producer.Option{func(c *producer.Config) { c.Retries = 1 }}},
		{20_000, errcode.MessageTooLarge, 13, []producer.Option{producer.BatchSize(100_000)}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLogs(t, "orders")
			l.produceVersions(x.version)
			var limit, refused atomic.Int64
			limit.Store(int64(x.limit))
			judge := func(_ string, _ int32, batch []byte) errcode.Code {
				if int64(len(batch)) <= limit.Load() {
					return errcode.None
				}
				refused.Add(1)
				return x.code
			}
			l.setFault(func(int, *message.ProduceRequest) misdeed { return misdeed{delay: time.Millisecond, each: judge} })
			p := l.producer(x.opts...)
			burst := func(n int) int64 {
				submitNumbered(t, p, 600*n, 600)
				require.NoError(t, p.Flush(t.Context()))
				require.Len(t, l.records("orders", 0), 600*(n+1), "%+v", x)
				return refused.Swap(0)
			}
			first := burst(0)
			require.Positive(t, first, "%+v", x)
			require.Less(t, first, int64(20), "%+v", x)
			require.Zero(t, burst(1), "%+v", x)

			limit.Store(1 << 20)
			for range 20 { // the topic stays in use
				require.NoError(t, p.Submit(t.Context(), text("orders", "x").To(1), nil))
				time.Sleep(time.Minute)
			}
			burst(2)
			require.Greater(t, l.largestBatch(0), x.limit, "a raised limit is used in the end")
			require.Zero(t, producer.BufferUsed(p))
		})
	}
}

// The responses to the first attempts are lost, so the producer cannot know that a batch was refused.
func TestAGrownBatchSurvivesALostRefusal(t *testing.T) {
	small := fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"max.message.bytes": "20000"}}
	for nth := 1; nth <= 4; nth++ {
		synctest.Test(t, func(t *testing.T) {
			k, p := start(t, []fakebroker.Option{fakebroker.TopicWith(small)})
			k.Inject(fault.Produce().LoseResponse().Nth(nth))
			k.Inject(fault.InitProducerID().Delay(time.Millisecond)) // the backlog
			submitNumbered(t, p, 0, 300)
			require.NoError(t, p.Flush(t.Context()))
			have, err := k.Records("orders", 0, 0)
			require.NoError(t, err)
			require.Len(t, have, 300)
			for i, r := range have {
				require.Equal(t, kilobyte(i).Value, r.Value)
			}
		})
	}
}

// One partition has a backlog of grown batches. The other 999 still find room in the buffer, and are not served last.
func TestAThousandPartitionsShareBufferAndRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, memory = 1000, 8 << 20
		l := slowLogs(t, time.Second)
		leaders := make([]int32, partitions)
		for i := range leaders {
			leaders[i] = 1
		}
		l.SetTopic("orders", 0, leaders...)
		l.setFault(func(_ int, r *message.ProduceRequest) misdeed {
			size := 0
			for _, pd := range r.TopicData[0].PartitionData {
				size += len(pd.Records)
			}
			if size > 1_000_000 {
				t.Errorf("a request has %d bytes of records", size)
			}
			return misdeed{delay: time.Second}
		})
		p := l.producer(producer.BufferMemory(memory))
		_, err := p.Send(t.Context(), kilobyte(0).To(1)) // shows that the broker is near
		require.NoError(t, err)
		submitNumbered(t, p, 0, 3000)
		r, taken := kilobyte(0), 3000
		for i := int32(0); p.TrySubmit(r.To(1+i%(partitions-1)), nil) == nil; i++ {
			taken++
			require.LessOrEqual(t, producer.BufferUsed(p), memory)
		}
		require.Greater(t, taken, 3000+partitions)
		require.Greater(t, producer.BufferUsed(p), memory-16<<10, "TrySubmit fails only if a small batch has no room")
		time.Sleep(8 * time.Second)
		require.Less(t, len(l.records("orders", 0)), 3000)
		for i := int32(1); i < partitions; i++ {
			require.NotEmpty(t, l.records("orders", i), "partition %d", i)
		}
		require.NoError(t, p.Flush(t.Context()))
		require.Greater(t, l.largestBatch(0), 200<<10)
		require.Zero(t, producer.BufferUsed(p))
	})
}

func TestBatchesGrowOnlyWithinWhatIsLeftOfTheClientsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := slowLogs(t, time.Millisecond)
		cl := l.client(client.MemoryBudget(4 << 20))
		require.True(t, seam.BudgetOf(cl).TryAcquire(4<<20-40<<10), "as a consumer would")
		p, err := producer.New(cl)
		require.NoError(t, err)
		submitNumbered(t, p, 0, 300)
		require.NoError(t, p.Close())
		require.Len(t, l.records("orders", 0), 300)
	})
}

func TestOpenBatchesShareAQuarterOfTheBuffer(t *testing.T) {
	kibibytes := map[int32]int{0: 960, 7: 960, 31: 240, 32: 120, 255: 30, 999: 16}
	for open, want := range kibibytes {
		policy := sizing.Growing(16<<10, 1<<20, 32<<20)
		policy.CountOpen(open)
		require.Equal(t, want<<10, policy.Full(new(sizing.Topic), false), "beside %d others", open)
	}
}
