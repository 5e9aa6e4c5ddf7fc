package interop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// successor is peers/TakenOver.java in Go. counts names the store of the words.
func successor(a streamApp, counts string) *stream.App {
	app := stream.New(a.name)
	lines := stream.From[string, string](app, a.topic("lines"))
	words := stream.Map(lines, func(r stream.Record[string, string], emit func(string)) error {
		for word := range strings.FieldsSeq(r.Value) {
			emit(word)
		}
		return nil
	})
	changes := stream.KeyBy(words, "words", strings.ToLower).Count(counts).Changes()
	stream.Map(changes, func(r stream.Record[string, int64], emit func(string)) error {
		emit(fmt.Sprint(r.Value))
		return nil
	}).To(a.topic("counted"))

	one := func(n int64, _ string) int64 { return n + 1 }
	text := func(r stream.Record[string, stream.Windowed[int64]], emit func(string)) error {
		emit(fmt.Sprint(r.Value.Start.UnixMilli(), r.Value.Value))
		return nil
	}
	minutes := stream.Windows{Size: time.Minute, Grace: 5 * time.Second, Idle: time.Minute}
	stream.Map(stream.Window(lines, "minutes", minutes, one), text).To(a.topic("by-minute"))
	visits := stream.Windows{Size: visitGap, Grace: 5 * time.Second, Idle: time.Minute}
	sum := func(a, b int64) int64 { return a + b }
	stream.Map(stream.Sessions(lines, "visits", visits, one, sum), text).To(a.topic("by-visit"))
	return app
}

const visitGap = 20 * time.Second

// speech makes a line for each second of some hours ago, and works out the results in a plain loop.
type speech struct {
	random  *rand.Rand
	at      time.Time
	counts  map[string]int
	counted []string
	minutes map[string]int // by "key start", as is visits
	visits  map[string]int
	visit   map[string]string // the last one of each key
	last    map[string]time.Time
}

func (s *speech) write(t *testing.T, a streamApp, lines int) {
	a.fill(t, func(send func(topic, key, value string, at time.Time)) {
		for range lines {
			s.at = s.at.Add(time.Second)
			key, words := fmt.Sprint("k", s.random.IntN(15)), make([]string, 5)
			for i := range words {
				words[i] = fmt.Sprint("w", s.random.IntN(500))
				s.counts[words[i]]++
				s.counted = append(s.counted, fmt.Sprint(words[i], " ", s.counts[words[i]]))
			}
			s.minutes[fmt.Sprint(key, " ", s.at.Truncate(time.Minute).UnixMilli())]++
			if s.at.Sub(s.last[key]) > visitGap {
				s.visit[key] = fmt.Sprint(key, " ", s.at.UnixMilli())
			}
			s.visits[s.visit[key]]++
			s.last[key] = s.at
			send("lines", key, strings.Join(words, " "), s.at)
		}
	})
}

func (s *speech) results() map[string][]string {
	all := map[string][]string{"counted": s.counted}
	for topic, windows := range map[string]map[string]int{"by-minute": s.minutes, "by-visit": s.visits} {
		for window, n := range windows {
			all[topic] = append(all[topic], fmt.Sprint(window, " ", n))
		}
	}
	return all
}

// Kafka Streams is closed in the middle of its work, and package stream goes on. Together they send each count and each
// window once.
func TestStreamTakesOverFromKafkaStreams(t *testing.T) {
	long(t)
	t.Parallel()
	for _, protocol := range []string{"classic", "streams"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			takeOverFromJava(t, protocol)
		})
	}
}

func takeOverFromJava(t *testing.T, protocol string) {
	const lines = 2000 // of each of three parts
	cl := newClient(t, kafkaAddr)
	a := newStreamApp(t, cl, "heir", 3, "lines", "counted", "by-minute", "by-visit")
	s := &speech{random: rand.New(rand.NewPCG(3, 4)), at: time.Now().Add(-5 * time.Hour).Truncate(time.Second),
		counts: map[string]int{}, minutes: map[string]int{}, visits: map[string]int{}, visit: map[string]string{},
		last: map[string]time.Time{}}
	refused := func(app *stream.App) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		return app.Run(ctx, cl)
	}

	s.write(t, a, lines)
	java := startChild(t, peerCommand(t, "TakenOver", kafkaAddr, a.name, t.TempDir(), protocol))
	counted := a.follow(t, "counted")
	awaitWhileAlive(t, "Java counts", func() bool { return len(counted()) == len(s.counted) }, java)
	require.ErrorContains(t, refused(successor(a, "counts")), "Kafka Streams is still in the group")

	s.write(t, a, lines)
	eventually(t, "Java goes on", func() bool { return a.committed(t, "lines") > lines })
	require.NoError(t, ended(java))
	eventually(t, "Java has left the group", func() bool {
		groups, err := admin.New(cl).DescribeGroups(t.Context(), a.name)
		return err == nil && len(groups[0].Members) == 0
	})
	read, sent := a.committed(t, "lines"), len(a.lines(t, "counted"))
	t.Logf("Java has read %d lines, left %d words in the repartition topic, and sent %d windows and %d sessions",
		read, 5*int(read)-sent, len(a.lines(t, "by-minute")), len(a.lines(t, "by-visit")))
	require.ErrorContains(t, refused(successor(a, "totals")), a.topic("counts-changelog"), "a store with another name")

	s.write(t, a, lines)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	result := make(chan error, 1)
	go func() { result <- successor(a, "counts").Run(ctx, cl) }() // ends with stop
	eventually(t, "all is counted, and all windows are closed", func() bool {
		if len(result) > 0 {
			t.Fatal(<-result)
		}
		return len(counted()) >= len(s.counted) && a.rows(t, "minutes")+a.rows(t, "visits") == 0
	})
	stop()
	require.ErrorIs(t, <-result, context.Canceled)
	for topic, want := range s.results() {
		eventually(t, "the last commit is visible", func() bool { return a.stable(t, topic) })
		requireSameLines(t, topic, want, a.lines(t, topic))
	}
	// Java's compact,delete would drop open windows of a quiet application.
	configs, err := admin.New(cl).DescribeConfigs(t.Context(), admin.TopicConfigs(a.topic("minutes-changelog")))
	require.NoError(t, err)
	policy, _ := configs[0].Get("cleanup.policy")
	require.Equal(t, "compact", policy)
	t.Logf("%d counts, %d windows and %d sessions, each once", len(s.counted), len(s.minutes), len(s.visits))
}
