package interop

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// The last of these topics is compacted, so it rejects a record without a key.
var writerTopics = []string{"writer-payments", "writer-ledger", "writer-audit"}

// TestWriterSurvivesKills sends SIGKILL to a service with a txn.Writer. franz-go then finds each call whole or not at
// all, once, and as its result says.
//
// TestOldBrokers also kills the broker. With a single node of Apache Kafka 4.4.0, that has left a transaction open, and
// has made aborted records visible. Both fit KAFKA-20734: it skips the markers of partitions without a leader.
func TestWriterSurvivesKills(t *testing.T) {
	long(t)
	t.Parallel()
	writerSurvives(t, startSmallKafka(t, nil, nil), false)
}

// crashAndRestart kills a broker, and starts it again on its data.
func crashAndRestart(t testing.TB, old *process) *process {
	old.kill()
	cmd := exec.Command(old.cmd.Args[0], old.cmd.Args[1:]...)
	cmd.Env = old.cmd.Env
	p, err := launch(cmd)
	require.NoError(t, err)
	t.Cleanup(p.kill)
	p.addr, p.data = old.addr, old.data
	require.NoError(t, p.awaitBroker("", p.addr))
	return p
}

// checkOut is the service. It prints each call's name and result. Of 50 calls, one has a record that the broker rejects,
// one a missing topic, and one a caller that hangs up.
func checkOut(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr), client.AutoCreateTopics(false))
	if err != nil {
		return err
	}
	w, err := txn.NewWriter(cl, "checkout")
	if err != nil {
		return err
	}
	call := func(name string, n int) string {
		var records []producer.Record
		for _, topic := range writerTopics {
			records = append(records, producer.Record{Topic: topic, Key: []byte(name), Value: []byte(name)})
		}
		kind, timeout := "good", testTimeout
		switch n % 50 {
		case 10:
			kind, records[2].Key = "rejected", nil
		case 20:
			kind, timeout = "missing", 100*time.Millisecond
			records[2].Topic = "writer-missing"
		case 30:
			kind, timeout = "impatient", 2*time.Millisecond
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		switch err := w.Send(ctx, records...); {
		case err == nil:
			return kind + " committed"
		case errors.Is(err, producer.ErrNotWritten):
			return kind + " not-written"
		}
		return kind + " unknown"
	}
	for caller := range 50 {
		go func() { // until the process is killed
			for n := caller; ; n++ {
				name := fmt.Sprint(j.Name, "-", caller, "-", n)
				fmt.Println(name, call(name, n))
			}
		}()
	}
	select {}
}

func writerSurvives(t *testing.T, broker *process, killsBroker bool) {
	adm := admin.New(newClient(t, broker.addr))
	for i, name := range writerTopics {
		topic := admin.NewTopic{Name: name, Partitions: 3, Replicas: 1}
		if i == len(writerTopics)-1 {
			topic.Configs = map[string]string{"cleanup.policy": "compact"}
		}
		_, err := adm.CreateTopics(t.Context(), topic)
		require.NoError(t, err)
	}

	var mu sync.Mutex
	results, counts := map[string]string{}, map[string]int{}
	note := func(line string) {
		name, result, _ := strings.Cut(line, " ")
		mu.Lock()
		defer mu.Unlock()
		results[name] = result
		counts[result]++
	}
	commits := func() int {
		mu.Lock()
		defer mu.Unlock()
		return counts["good committed"]
	}
	awaitCommits := func() {
		goal := commits() + 2000
		eventually(t, "calls commit", func() bool { return commits() >= goal })
	}

	for life := range 4 {
		cmd := goWorker(job{Kind: "checkout", Addr: broker.addr, Name: fmt.Sprint("life", life)})
		cmd.Stdout = &lineWriter{tell: note}
		service, err := launch(cmd)
		require.NoError(t, err)
		t.Cleanup(service.kill)
		awaitCommits()
		if killsBroker && life%2 == 1 {
			broker = crashAndRestart(t, broker)
			awaitCommits()
		}
		service.kill()
	}

	found := readCalls(t, broker.addr)
	for name, topics := range found {
		assert.ElementsMatch(t, writerTopics, topics, name)
	}
	for name, result := range results {
		if !strings.HasSuffix(result, "unknown") {
			assert.Equal(t, strings.HasSuffix(result, "committed"), found[name] != nil, "%s: %s", name, result)
		}
	}
	t.Log(counts)
	require.Zero(t, counts["good not-written"])
	require.Positive(t, counts["rejected not-written"])
	require.Positive(t, counts["missing not-written"])
}

// readCalls returns the topics in which franz-go finds each call. It reads up to a last record in each partition, and so
// waits for the transactions that the kills have left open.
func readCalls(t *testing.T, addr string) map[string][]string {
	franz, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(writerTopics...),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer franz.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	open := 0
	for _, topic := range writerTopics {
		for partition := range int32(3) {
			require.NoError(t, franz.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Key: []byte("last")}).FirstErr())
			open++
		}
	}

	found := map[string][]string{}
	for open > 0 {
		fetches := franz.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Value == nil {
				open--
			} else {
				found[string(r.Value)] = append(found[string(r.Value)], r.Topic)
			}
		})
	}
	return found
}
