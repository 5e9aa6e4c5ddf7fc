package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// steadyWriters write a record every 100 ms, idempotent and with acks=all, until they leave. The share of the member has the values that
// were acknowledged, and a line that begins with "failed" for each other one.
var steadyWriters = map[string]func(t testing.TB, f fleet) *member{
	"ottla": func(t testing.TB, f fleet) *member {
		p, err := producer.New(newClient(t, f.addr), producer.DeliveryTimeout(testTimeout))
		require.NoError(t, err)
		return writeSteadily(t, "ottla", p.Flush, func(value []byte, done func(error)) {
			_, err := p.Send(t.Context(), producer.Record{Topic: f.topic, Key: value, Value: value})
			done(err)
		})
	},
	"franz-go": func(t testing.TB, f fleet) *member {
		cl, err := kgo.NewClient(kgo.SeedBrokers(f.addr), kgo.RecordDeliveryTimeout(testTimeout))
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		return writeSteadily(t, "franz-go", cl.Flush, func(value []byte, done func(error)) {
			cl.Produce(t.Context(), &kgo.Record{Topic: f.topic, Key: value, Value: value}, func(_ *kgo.Record, err error) { done(err) })
		})
	},
	"confluent": func(t testing.TB, f fleet) *member {
		return joinProcess(t, "confluent", exec.Command(os.Getenv("OTTLA_PYTHON"), "peers/confluent_steady.py", f.addr, f.topic), (*share).saw)
	},
	"java": func(t testing.TB, f fleet) *member {
		dir := t.TempDir()
		writeFile(t, dir, "java.properties", fmt.Sprint("enable.idempotence=true\nretries=2147483647\ndelivery.timeout.ms=", testTimeout.Milliseconds()))
		cmd := javaCommand(context.Background(), verifiable, "--bootstrap-server", f.addr, "--topic", f.topic, "--throughput", "10", "--acks", "-1",
			"--repeating-keys", "100", "--command-config", dir+"/java.properties")
		return joinProcess(t, "java", cmd, func(s *share, line string) {
			var event struct{ Name, Value string }
			if json.Unmarshal([]byte(line), &event) == nil && event.Name == "producer_send_success" {
				s.saw(event.Value)
			} else if event.Name == "producer_send_error" && !strings.Contains(line, "closed") { // at SIGTERM it may try one more
				s.saw("failed " + line)
			}
		})
	},
}

func writeSteadily(t testing.TB, name string, flush func(context.Context) error, send func(value []byte, done func(error))) *member {
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	m := &member{name: name, share: newShare(), leave: func() error { stop(); writing.Wait(); return flush(t.Context()) }}
	writing.Go(func() { // ends with leave, or with the test
		for i := 0; ctx.Err() == nil; i++ {
			value := fmt.Sprint(name, "-", i)
			send([]byte(value), func(err error) {
				if err != nil {
					value = fmt.Sprint("failed ", value, ": ", err)
				}
				m.share.saw(value)
			})
			time.Sleep(100 * time.Millisecond)
		}
	})
	return m
}

// traffic is a producer and a consumer of each of some makes, on one topic. Each consumer has a group of its own.
type traffic struct {
	*trio
	writers, readers []*member
}

func (c *trio) startTraffic(makes ...recruit) *traffic {
	w := &traffic{trio: c}
	createTopic(c.t, c.adm.Client(), admin.NewTopic{Name: "steady", Partitions: pipePartitions})
	for _, r := range makes {
		f := fleet{addr: c.addr(1), topic: "steady", group: r.name, assignor: "range", session: 30 * time.Second}
		w.writers, w.readers = append(w.writers, steadyWriters[r.name](c.t, f)), append(w.readers, joiners[r.name](c.t, f, r.protocol))
	}
	w.flows("at the start")
	return w
}

func (s *share) seen() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.read)
}

// await names the client that was slow.
func (w *traffic) await(what string, holds func() bool) {
	began := time.Now()
	if eventually(w.t, what, holds); time.Since(began) > 15*time.Second {
		w.t.Logf("waited %s until %s", time.Since(began).Round(time.Second), what)
	}
}

// flows waits until each producer has written more, and each consumer has all that is acknowledged.
func (w *traffic) flows(when string) {
	began := time.Now()
	for _, m := range w.writers {
		before := len(m.share.seen())
		w.await(m.name+" writes "+when, func() bool { return len(m.share.seen()) >= before+20 })
	}
	n := len(w.delivered(when))
	w.t.Logf("%s: all clients go on after %s; %d records so far", when, time.Since(began).Round(time.Second), n)
}

// delivered waits until all consumers have what is acknowledged now, and returns that.
func (w *traffic) delivered(when string) (acknowledged []string) {
	for _, m := range w.writers {
		acknowledged = slices.AppendSeq(acknowledged, maps.Keys(m.share.seen()))
	}
	for _, value := range acknowledged {
		require.NotContains(w.t, value, "failed")
	}
	for _, m := range w.readers {
		w.await(m.name+" reads "+when, func() bool {
			m.share.mu.Lock()
			defer m.share.mu.Unlock()
			return !slices.ContainsFunc(acknowledged, func(value string) bool { return m.share.read[value] == 0 })
		})
	}
	return acknowledged
}

// check ends the clients. The topic has each acknowledged record once, and no other.
func (w *traffic) check() {
	for _, m := range w.writers {
		require.NoError(w.t, m.leave(), m.name)
	}
	acknowledged := w.delivered("at the end")
	for _, m := range w.readers {
		require.NoError(w.t, m.leave(), m.name)
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), testTimeout)
	defer cancel()
	c, err := consumer.New(w.adm.Client(), consumer.Topics("steady"), consumer.From(consumer.Earliest))
	require.NoError(w.t, err)
	defer c.Close()
	size, stored := int(outSize(ctx, w.adm, "steady")), map[string]int{}
	for read := 0; read < size; {
		records, err := c.Poll(ctx, 10_000)
		require.NoError(w.t, err)
		for _, r := range records {
			stored[string(r.Value)]++
			read++
		}
	}
	for _, value := range acknowledged {
		require.Equal(w.t, 1, stored[value], "how often the topic has %s", value)
	}
	require.Equal(w.t, len(acknowledged), size, "records in the topic")
	w.t.Logf("%d records are acknowledged, and each is in the topic once", size)
}
