package interop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// runGrowth is a worker process with each kind of state. No window or timer fires before its records are sorted.
func runGrowth(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr))
	if err != nil {
		return err
	}
	app := stream.New(j.Group, stream.AllowGrowth(), stream.Grace(15*time.Second))
	in, out := stream.From[string, string](app, j.Group+"-in"), j.Group+"-out"
	w, add := stream.Windows{Size: 2 * time.Second, Grace: 2 * time.Second, Idle: time.Second}, func(all, v string) string { return all + v }

	in.Count("counts").Changes().To(out)
	stream.Window(in, "windows", w, add).To(out)
	stream.Sessions(in, "sessions", w, add, add).To(out)
	stream.Process(in, "quiet", func(r textRecord, s *stream.State[string], emit func(string)) error {
		if s.Woke {
			emit("quiet after " + s.Value)
			s.Value = ""
		} else {
			s.Value, s.Wake = r.Value, r.Time.Add(2*time.Second)
		}
		return nil
	}).To(out)
	rows := stream.From[string, string](app, j.Group+"-rows").Table("rows")
	stream.Join(in, rows, func(v string, row *string) (string, bool) { return v + jsonOf(row), true }).To(out)
	return app.Run(ctx, cl)
}

// Two applications get the same records. The input of one grows from 3 to 6 to 12 partitions, and its processes are killed.
func TestStreamScenariosOfGrowth(t *testing.T) {
	long(t)
	t.Parallel()
	cl := newClient(t, kafkaAddr)
	steady, growing := newStreamApp(t, cl, "steady", 3, "in", "rows", "out"), newStreamApp(t, cl, "growing", 3, "in", "rows", "out")
	lively(t, cl, growing.name, shopSession)
	start := func(a streamApp) *process {
		return startChild(t, goWorker(job{Kind: "growth", Addr: kafkaAddr, Group: a.name}))
	}
	workers := []*process{start(growing), start(growing), start(steady)}

	random, records := rand.New(rand.NewPCG(1, 2)), int64(0)
	sendRound := func() {
		at, keys := time.Now(), random.Perm(100)
		for _, a := range []streamApp{steady, growing} {
			a.fill(t, func(send func(topic, key, value string, at time.Time)) {
				for i, key := range keys[:15] {
					send([]string{"in", "in", "rows"}[i%3], fmt.Sprint(key), fmt.Sprint(records, " "), at)
				}
			})
		}
		records += 10
	}
	// sendUntil keeps the traffic up until the growing application has committed some records.
	sendUntil := func(goal int64) {
		awaitWhileAlive(t, fmt.Sprint(goal, " records are committed"), func() bool {
			sendRound()
			return growing.committed(t, "in") >= goal
		}, workers...)
	}

	sendUntil(100)
	for i, partitions := range []int{6, 12} {
		_, err := admin.New(cl).EnsureTopics(t.Context(), []admin.NewTopic{{Name: growing.topic("in"), Partitions: partitions}})
		require.NoError(t, err)
		cl.RefreshMetadata()
		sendUntil(records + 100)
		workers[i].kill()
		workers[i] = start(growing)
	}

	for _, a := range []streamApp{steady, growing} {
		awaitWhileAlive(t, "all records are committed", func() bool { return a.committed(t, "in") == records }, workers...)
		awaitWhileAlive(t, "no window or timer is left", func() bool {
			return a.rows(t, "windows")+a.rows(t, "sessions")+a.rows(t, "quiet") == 0 && a.stable(t, "out")
		}, workers...)
	}
	last, err := admin.New(cl).ListOffsets(t.Context(), admin.Latest, admin.TopicPartition{Topic: growing.topic("in"), Partition: 11})
	require.NoError(t, err)
	require.Positive(t, last[0].Offset)
	want := steady.lines(t, "out")
	requireSameLines(t, "the results", want, growing.lines(t, "out"))
	t.Logf("%d records, 2 kills, %d equal results", records, len(want))
}
