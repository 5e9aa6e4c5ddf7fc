package interop

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// TestCompactionLeavesWhatKafkaLeaves gives both brokers a copy of one folder, has them compact it several times, and compares
// their segments: every batch with its header, every record. delete.retention.ms is 0, so tombstones and markers are gone one
// pass after the first that could drop them.
func TestCompactionLeavesWhatKafkaLeaves(t *testing.T) {
	long(t)
	t.Parallel()
	topics := []string{"sent", "stamped"}
	data, port := filepath.Join(t.TempDir(), "data"), reserve(t, 2)
	settings := []string{"log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=20000000"}
	w := startOttla(t, "--data", data, "--port", fmt.Sprint(port), "--config", settings[0])
	fillCompacted(t, newClient(t, w.addr), topics)
	require.NoError(t, w.stop())
	copied := filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.CopyFS(copied, os.DirFS(data)))

	conf := filepath.Join(t.TempDir(), "server.properties")
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join(append(smallSettings(data, port), settings...), "\n")), 0o644))
	kafka, err := runKafka(conf, data, listeners{"PLAINTEXT": fmt.Sprintf("127.0.0.1:%d", port)})
	require.NoError(t, err)
	t.Cleanup(func() { kafka.stop() })
	ottla := startOttla(t, "--data", copied, "--config", settings[0])

	began := time.Now()
	for round := range 5 {
		left := make(map[*process][]string)
		for _, p := range []*process{kafka, ottla} {
			cl := newClient(t, p.addr)
			for i, topic := range topics {
				if round > 0 {
					dirty(t, cl, topic, began.Add(time.Duration(round)*time.Minute))
				}
				compactNow(t, cl, p.data, topic)
				left[p] = append(left[p], segments(t, p.data, topic)...)
				if i == 0 && p == kafka {
					t.Logf("round %d: %d batches are left", round, len(left[p]))
				}
			}
		}
		if round == 0 {
			require.Contains(t, strings.Join(left[kafka], "\n"), "attributes 1", "no batch has a delete horizon")
		}
		require.Equal(t, strings.Join(left[kafka], "\n"), strings.Join(left[ottla], "\n"), "round %d, Apache Kafka's first", round)
	}
}

// fillCompacted writes with every kind of producer: plain ones in all codecs, transactions that commit and abort.
func fillCompacted(t *testing.T, cl *client.Client, topics []string) {
	for _, topic := range topics {
		configs := map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1", "delete.retention.ms": "0", "segment.ms": "20"}
		if topic == "stamped" {
			configs["message.timestamp.type"] = "LogAppendTime"
		}
		createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1, Configs: configs})
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	next := func() producer.Record {
		r := producer.Record{Topic: topics[rnd.IntN(len(topics))], Key: fmt.Appendf(nil, "key %d", rnd.IntN(30))}
		if rnd.IntN(4) > 0 {
			r.Value = fmt.Appendf(nil, "value %d", rnd.Uint64())
		}
		if rnd.IntN(3) == 0 {
			r.Headers = producer.Headers{{Key: "h", Value: []byte{1}}}
		}
		return r
	}
	some := func(yield func(producer.Record) bool) {
		for range 1 + rnd.IntN(12) {
			if !yield(next()) {
				return
			}
		}
	}
	var writers []*producer.Producer
	for _, codec := range codecs {
		p, err := producer.New(cl, producer.Compression(producer.Codec(codec.String())))
		require.NoError(t, err)
		defer p.Close()
		writers = append(writers, p)
	}
	var sessions []*txn.Session
	var open []*txn.Tx
	for i := range 3 {
		s, err := txn.New(t.Context(), cl, fmt.Sprint("compacted-", i))
		require.NoError(t, err)
		defer s.Close()
		sessions, open = append(sessions, s), append(open, nil)
	}
	for range 200 {
		if i := rnd.IntN(8); i < len(writers) {
			_, err := writers[i].SendAll(t.Context(), some)
			require.NoError(t, err)
			continue
		}
		i := rnd.IntN(len(sessions))
		var err error
		switch tx := open[i]; {
		case tx == nil:
			open[i], err = sessions[i].Begin(t.Context())
		case rnd.IntN(3) > 0:
			_, err = tx.SendAll(t.Context(), some)
		case rnd.IntN(2) == 0:
			open[i], err = nil, tx.Commit(t.Context())
		default:
			open[i], err = nil, tx.Abort(t.Context())
		}
		require.NoError(t, err)
	}
	for _, tx := range open {
		if tx != nil {
			require.NoError(t, tx.Abort(t.Context()))
		}
	}
	eventually(t, "all markers are written", func() bool {
		rows, err := admin.New(cl).ListTransactions(t.Context(), admin.TransactionFilter{})
		require.NoError(t, err)
		return !slices.ContainsFunc(rows, func(r admin.ListedTransaction) bool { return strings.HasPrefix(string(r.State), "Prepare") })
	})
}

// dirty writes some keys again, without a producer id, each in a segment of its own.
func dirty(t *testing.T, cl *client.Client, topic string, at time.Time) {
	p, err := producer.New(cl, producer.Idempotent(false))
	require.NoError(t, err)
	defer p.Close()
	for i := range 4 {
		r := producer.Record{Topic: topic, Key: fmt.Appendf(nil, "key %d", at.Second()%3+i), Timestamp: at.Add(time.Duration(i) * time.Second)}
		if i == 1 {
			r.Value = []byte("new")
		}
		_, err := p.Send(t.Context(), r)
		require.NoError(t, err)
		time.Sleep(30 * time.Millisecond) // more than segment.ms, for the topic that has the broker's time
	}
}

// compactNow lets a broker compact a topic, which it does when it finds it dirty, and waits until it has.
func compactNow(t *testing.T, cl *client.Client, data, topic string) {
	ratio := func(value string) {
		_, err := admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs(topic), Name: "min.cleanable.dirty.ratio", Value: value})
		require.NoError(t, err)
	}
	logs := logFiles(t, data, topic)
	active, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(logs[len(logs)-1]), ".log"), 10, 64)
	require.NoError(t, err)
	ratio("0")
	eventually(t, fmt.Sprintf("%s is compacted up to offset %d", topic, active), func() bool {
		text, _ := os.ReadFile(filepath.Join(data, "cleaner-offset-checkpoint"))
		return strings.Contains(string(text), fmt.Sprintf("\n%s 0 %d\n", topic, active))
	})
	ratio("1")
}

func logFiles(t *testing.T, data, topic string) []string {
	names, err := filepath.Glob(filepath.Join(data, topic+"-0", "*.log"))
	require.NoError(t, err)
	slices.Sort(names)
	return names
}

// segments tells what the segments of a topic hold, but the active one.
func segments(t *testing.T, data, topic string) (all []string) {
	files := logFiles(t, data, topic)
	for _, file := range files[:len(files)-1] {
		all = append(all, topic+" "+filepath.Base(file))
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		for len(b) > 0 {
			batch, rest, err := record.Next(b)
			require.NoError(t, err)
			it, err := record.Open(batch, record.ReadOptions{Decompressor: compress.NewDecompressor()})
			require.NoError(t, err)
			h := it.Header()
			if h.LogAppendTime() && !h.HasProducer() {
				h.MaxTimestamp = 0 // each broker wrote it at its own time
			}
			line := fmt.Sprintf("%d-%d attributes %07b producer %d/%d from %d, %d records, newest %d:", h.BaseOffset, h.LastOffset(), h.Attributes,
				h.ProducerID, h.ProducerEpoch, h.BaseSequence, h.Count, h.MaxTimestamp)
			for r := range it.All() {
				if h.MaxTimestamp == 0 {
					r.Timestamp = 0
				}
				line += fmt.Sprintf(" %d@%d %q=%q", r.Offset, r.Timestamp, r.Key, r.Value)
				for k, v := range r.Headers.All() {
					line += fmt.Sprintf(" %s:%x", k, v)
				}
			}
			require.NoError(t, errors.Join(it.Err(), record.Validate(batch)))
			all, b = append(all, line), rest
		}
	}
	return all
}
