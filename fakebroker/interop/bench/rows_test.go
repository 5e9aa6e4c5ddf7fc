//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/clients"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

func TestMain(m *testing.M) {
	work.Main(clients.Run)
	os.Exit(m.Run())
}

// tinySession returns a session with the fewest records, and a broker in this process.
func tinySession(t *testing.T, args ...string) (*session, *brokers.Cluster) {
	o, err := parse(append(args, "-scale", "1e-9", "-target", "ottla", "-out", filepath.Join(t.TempDir(), "results")))
	require.NoError(t, err)
	s := &session{options: o, log: io.Discard}
	require.NoError(t, s.open())
	t.Cleanup(func() {
		assert.NoError(t, s.close())
		assert.NoDirExists(t, s.dir)
	})
	s.programs.self, err = os.Executable()
	require.NoError(t, err)
	ca := fakebroker.NewAuthority()
	s.certificate.PEM = string(ca.PEM())
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"),
		fakebroker.AddListener(fakebroker.Listener{Name: "SSL", Addr: "127.0.0.1:0", TLS: ca.Server()}))
	return s, &brokers.Cluster{Addr: k.Addrs()[0], TLSAddr: k.ListenerAddr("SSL")}
}

// With -short, the peers other than franz-go run one row of each kind.
func TestEachRowRuns(t *testing.T) {
	sample := []string{"handler", "send", "produce-tls", "exactly-once", "consume-1k-lz4", "service-live-busy"}
	for _, r := range allRows() {
		if r.job.Way != "" { // TestWays has them
			continue
		}
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			names := "ottla,franz-go,skeleton,codec"
			if !testing.Short() || slices.Contains(sample, r.Name) {
				names += ",sarama,kafka-go,transform,pipe,batches,franz-partition,franz-hash"
			}
			s, c := tinySession(t, "-rounds", "1", "-clients", names)
			r.job.Payload = work.Events
			var result report.Result
			switch r.measures {
			case aClient:
				require.NoError(t, s.compareClientsOn(t.Context(), r, c))
				require.GreaterOrEqual(t, len(s.results), 2)
			case aStart:
				require.NoError(t, measureStart(t.Context(), r, c, time.Now(), &result))
				assert.Positive(t, result.Wall)
			default:
				require.NoError(t, s.measureBroker(t.Context(), r, c, &result))
				assert.Equal(t, 100, result.Records)
			}
			for _, result := range s.results {
				require.Empty(t, result.Error, result.Subject)
				assert.GreaterOrEqual(t, result.Records, 99, result.Subject)
				assert.Positive(t, result.CPU, result.Subject)
				assert.Equal(t, r.Goals[0].Figure == report.P50, result.P50 > 0, result.Subject)
			}
		})
	}
}

func TestAnotherContenderBeginsEachRoundAndRoundsAreAdded(t *testing.T) {
	s, _ := tinySession(t, "-rounds", "2")
	var contenders []contender
	for _, name := range []string{"a", "b", "c"} {
		contenders = append(contenders, contender{name, func(context.Context, *report.Result) error { return nil }})
	}
	for range 2 {
		require.NoError(t, s.compare(t.Context(), allRows()[0], "ottla", contenders))
	}
	stored, err := report.Read(s.out)
	require.NoError(t, err)
	rounds := map[int]string{}
	for _, r := range stored {
		rounds[r.Round] += r.Subject
	}
	assert.Equal(t, map[int]string{1: "abc", 2: "bca", 3: "cab", 4: "abc"}, rounds)
}

func TestAProducerThatLosesARecordFails(t *testing.T) {
	s, c := tinySession(t)
	st, err := s.newStage(t.Context(), bulk(work.Produce, 100, "none", 0, 0), c)
	require.NoError(t, err)
	defer st.close(t.Context())
	_, err = st.play(t.Context(), "ottla", 100, func(j work.Job) error {
		j.Records--
		_, err := work.InChild(t.Context(), s.programs.self, j)
		return err
	})
	assert.EqualError(t, err, "the output has 99 new records, expected 100")
}

func TestATracedClientWithoutSpansFails(t *testing.T) {
	s, c := tinySession(t, "-rows", "traced-submit")
	st, err := s.newStage(t.Context(), s.rows[0], c)
	require.NoError(t, err)
	defer st.close(t.Context())
	err = st.client("sarama", "sarama", s.programs.self).measure(t.Context(), &report.Result{})
	assert.ErrorContains(t, err, "0 spans for 100 records")
}

// batchHook is a hook of franz-go that gets each batch that a consumer reads.
type batchHook chan kgo.FetchBatchMetrics

func (h batchHook) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	h <- m
}

func TestABacklogHasTheCodecAndTheBatchesOfItsRow(t *testing.T) {
	const records = 300
	for name, want := range map[string]struct {
		codec kgo.CompressionCodecType
		most  int // records in a batch
	}{
		"single-run": {kgo.CodecNone, 1}, "cores-zstd-16k-run": {kgo.CodecZstd, 15}, "cores-gzip-run": {kgo.CodecGzip, 250},
	} {
		t.Run(name, func(t *testing.T) {
			s, c := tinySession(t, "-rows", name)
			r := s.rows[0]
			r.job.Partitions = 1
			st, err := s.newStage(t.Context(), r, c)
			require.NoError(t, err)
			defer st.close(t.Context())
			j, err := st.job(t.Context(), "ottla", records)
			require.NoError(t, err)

			batches := make(batchHook, records)
			cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addr), kgo.ConsumeTopics(j.Input), kgo.WithHooks(batches))
			require.NoError(t, err)
			defer cl.Close()
			require.NoError(t, cl.PollFetches(t.Context()).Err())
			require.NotEmpty(t, batches)
			most := 0
			for range len(batches) {
				b := <-batches
				assert.EqualValues(t, want.codec, b.CompressionType)
				most = max(most, b.NumRecords)
			}
			// A slow machine lets the linger end early, so a batch need not be full.
			assert.LessOrEqual(t, most, want.most)
		})
	}
}

// replay is a consumer that delivers these offsets of one partition, all with one key.
type replay struct {
	work.Client
	offsets []int64
}

func (r replay) Consume(_ context.Context, j work.Job, handle work.Handler) error {
	for _, offset := range r.offsets {
		handle(0, offset, []byte("customer-7"), make([]byte, j.Size))
	}
	return errors.New("no more records")
}

func TestAConsumerThatSkipsOrRepeatsARecordFails(t *testing.T) {
	consume := func(workers bool, offsets ...int64) error {
		j := work.Job{Kind: work.Consume, Partitions: 1, Records: 3, Size: 100, Workers: workers}
		return work.Do(replay{offsets: offsets}, j, &work.Meter{})
	}
	assert.NoError(t, consume(false, 0, 1, 2))
	assert.NoError(t, consume(true, 0, 4, 9), "other keys have the offsets between")
	assert.ErrorContains(t, consume(false, 0, 2, 3), "got offset 2")
	assert.ErrorContains(t, consume(false, 0, 1, 1), "got offset 1")
	assert.ErrorContains(t, consume(true, 0, 9, 4), "got offset 4")
	assert.ErrorContains(t, consume(false, 0, 1), "no more records")
}

func TestAPoolThatRepeatsARecordFails(t *testing.T) {
	j := work.Job{Kind: work.Consume, Partitions: 1, Records: 3, Size: 100, Pool: true}
	assert.NoError(t, work.Do(replay{offsets: []int64{2, 0, 1}}, j, &work.Meter{}))
	assert.ErrorContains(t, work.Do(replay{offsets: []int64{2, 0, 2}}, j, &work.Meter{}), "got offset 2")
}

// echo is a producer and a consumer without a broker. It delivers the input with these numbers.
type echo struct {
	work.Client
	numbers []int
	input   chan [2][]byte
}

type echoProducer struct {
	work.Producer
	input chan<- [2][]byte
	acks  *work.Acks
}

func (e echo) Producer(_ work.Job, acks *work.Acks) (work.Producer, error) {
	return echoProducer{input: e.input, acks: acks}, nil
}

func (echoProducer) Flush() error { return nil }

func (p echoProducer) Submit(key, value []byte) error {
	p.input <- [2][]byte{key, value}
	p.acks.Add(1, nil)
	return nil
}

func (e echo) Consume(_ context.Context, _ work.Job, handle work.Handler) error {
	var input [][2][]byte
	for offset, n := range e.numbers {
		for len(input) <= n {
			input = append(input, <-e.input)
		}
		handle(0, int64(offset), input[n][0], input[n][1])
	}
	return errors.New("no more records")
}

func TestAPipelineThatLosesRepeatsOrReordersOutputFails(t *testing.T) {
	j := work.Job{Kind: work.Enrich, Records: 1000, Size: 100}
	idle := func(context.Context, work.Job) error {
		<-t.Context().Done()
		return nil
	}
	enrich := func(numbers ...int) error {
		return work.DoEnrich(idle, echo{numbers: numbers, input: make(chan [2][]byte, j.Records)}, j, &work.Meter{})
	}
	all := make([]int, j.Records)
	for n := range all {
		all[n] = n
	}
	assert.NoError(t, enrich(all...))
	assert.ErrorContains(t, enrich(all[:j.Records-1]...), "no more records")
	assert.ErrorContains(t, enrich(0, 1, 1), "record 1 is repeated")
	slices.Reverse(all[1:])
	assert.ErrorContains(t, enrich(all...), "out of order")
}

func TestAServiceThatLosesRepeatsOrReordersARecordFails(t *testing.T) {
	api, _ := work.StartAPI()
	defer api.Close()
	j := work.Job{Kind: work.Service, Records: 3, Calls: 1, API: api.URL}
	serve := func(numbers ...int) error {
		return work.DoService(func(_ context.Context, j work.Job, handle func(key, value []byte)) error {
			for _, number := range numbers {
				_, value := work.Orders(j)(number)
				handle([]byte("customer-7"), value)
			}
			return errors.New("no more records")
		}, j, &work.Meter{})
	}
	assert.NoError(t, serve(0, 1, 2))
	assert.ErrorContains(t, serve(0, 2), "no more records")
	assert.ErrorContains(t, serve(0, 1, 1), "order 1 is repeated")
	assert.ErrorContains(t, serve(0, 2, 1), "out of order")
}

func TestPayloadsAreJSONOfTheRightSize(t *testing.T) {
	for _, payload := range []string{work.Text, work.Events} {
		for _, size := range []int{100, 200, 1024} {
			for _, value := range work.NewValues(work.Job{Payload: payload, Size: size, Records: 500}) {
				require.Len(t, value, size)
				require.True(t, json.Valid(value), "%s", value)
			}
		}
	}
}
