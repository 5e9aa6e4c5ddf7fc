package interop

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// examples/sink is a module of its own, so its tests are here.

var sinkBinary = sync.OnceValues(func() (string, error) {
	file := filepath.Join(scratchDir, "sink")
	cmd := exec.Command("go", "build", "-ldflags=-w", "-o", file, ".")
	cmd.Dir = root + "/examples/sink"
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building examples/sink: %w\n%s", err, out)
	}
	return file, nil
})

// sinks is a deployment of the example that writes to one store.
type sinks struct {
	t     *testing.T
	args  []string
	pods  []*process
	cents func() []int64 // of the stored rows; nil while the store is down
}

func (s *sinks) start() *process {
	file, err := sinkBinary()
	require.NoError(s.t, err)
	// Each pod has another batch size, so that a repeated batch differs from the first.
	records := fmt.Sprint(50 + 170*len(s.pods)%700)
	p, err := launch(exec.Command(file, append([]string{"-wait", "200ms", "-records", records}, s.args...)...))
	require.NoError(s.t, err)
	s.t.Cleanup(p.kill)
	s.pods = append(s.pods, p)
	return p
}

func tableSinks(t *testing.T, addr, dsn string) *sinks {
	db, err := sql.Open("pgx", dsn)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	return &sinks{t: t, args: []string{"-brokers", addr, "-postgres", dsn}, cents: func() (list []int64) {
		var text []byte
		if db.QueryRow(`SELECT coalesce(json_agg(cents), '[]') FROM events`).Scan(&text) == nil {
			require.NoError(t, json.Unmarshal(text, &list))
		}
		return list
	}}
}

func fileSinks(t *testing.T, addr string) *sinks {
	dir := t.TempDir()
	return &sinks{t: t, args: []string{"-brokers", addr, "-dir", dir}, cents: func() (list []int64) {
		names, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
		require.NoError(t, err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			for line := range strings.Lines(string(text)) {
				var event struct{ Cents int64 }
				require.NoError(t, json.Unmarshal([]byte(line), &event))
				list = append(list, event.Cents)
			}
		}
		return list
	}}
}

// awaitRows waits until the store has that many more rows.
func (s *sinks) awaitRows(n int) {
	var before []int64
	eventually(s.t, "the store has rows", func() bool { before = s.cents(); return before != nil })
	eventually(s.t, "the store gets more rows", func() bool {
		time.Sleep(200 * time.Millisecond)
		return len(s.cents()) >= len(before)+n
	})
}

// hasEachOnce waits for the events from 0 to n-1, stops the pods, and checks the store.
func (s *sinks) hasEachOnce(n int64) {
	eventually(s.t, "the store has all rows", func() bool {
		time.Sleep(200 * time.Millisecond)
		list := s.cents()
		slices.Sort(list)
		return int64(len(slices.Compact(list))) >= n
	})
	for _, p := range s.pods {
		if p.alive() {
			assert.NoError(s.t, p.stop(), p.log.String())
		}
	}
	list := s.cents()
	slices.Sort(list)
	require.EqualValues(s.t, n, len(list), "rows")
	require.Equal(s.t, []int64{0, n - 1}, []int64{list[0], list[n-1]})
}

// writeEvents writes events with the cents 0, 1 and so on until stop, which returns their number. Every thousandth is
// followed by a record that is no JSON, and by a tombstone.
func writeEvents(t *testing.T, cl *client.Client) (stop func() int64) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	var stopped atomic.Bool
	var writer sync.WaitGroup
	var n int64
	writer.Go(func() {
		for ; !stopped.Load(); n++ {
			r := producer.Record{Topic: "events", Key: fmt.Append(nil, n), Value: fmt.Appendf(nil, `{"item":"book","cents":%d}`, n)}
			assert.NoError(t, p.Submit(context.Background(), r, nil))
			if n%1000 == 500 {
				assert.NoError(t, p.Submit(context.Background(), producer.Record{Topic: "events", Value: []byte("no JSON")}, nil))
				assert.NoError(t, p.Submit(context.Background(), producer.Record{Topic: "events", Key: r.Key}, nil))
			}
			if n%20 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}
	})
	stop = sync.OnceValue(func() int64 {
		stopped.Store(true)
		writer.Wait()
		assert.NoError(t, p.Close())
		return n
	})
	t.Cleanup(func() { stop() })
	return stop
}

func createEventTopics(t *testing.T, addr string) *client.Client {
	cl := newClient(t, addr)
	createTopic(t, cl, admin.NewTopic{Name: "events", Partitions: 6, Replicas: 1})
	createTopic(t, cl, admin.NewTopic{Name: "events-dead", Partitions: 1, Replicas: 1})
	return cl
}

func setReadOnly(t *testing.T, dsn, to string) {
	executeEach(t, dsn, "ALTER SYSTEM SET default_transaction_read_only = "+to, "SELECT pg_reload_conf()")
}

func executeEach(t *testing.T, dsn string, statements ...string) {
	db, err := sql.Open("pgx", dsn)
	require.NoError(t, err)
	defer db.Close()
	for _, statement := range statements {
		_, err := db.Exec(statement)
		require.NoError(t, err)
	}
}

func TestTheSinkExampleWritesEachGoodRowOnce(t *testing.T) {
	t.Parallel()
	addr := startOttla(t).addr
	cl := createEventTopics(t, addr)
	table, files := tableSinks(t, addr, startPostgres(t)), fileSinks(t, addr)
	table.start()
	files.start()
	stop := writeEvents(t, cl)
	table.awaitRows(1000)
	n := stop()
	files.hasEachOnce(n)

	p, err := producer.New(cl)
	require.NoError(t, err)
	for _, cents := range []int64{-1, 1 << 40, n} { // PostgreSQL refuses the first, and pgx the second
		_, err = p.Send(t.Context(), producer.Record{Topic: "events", Key: []byte("k"), Value: fmt.Appendf(nil, `{"cents":%d}`, cents)})
		require.NoError(t, err)
	}
	table.hasEachOnce(n + 1)
}

func TestTheSinkExampleWritesEachRowOnceThroughCrashes(t *testing.T) {
	long(t)
	kafka := startSmallKafka(t, nil, []string{"group.consumer.session.timeout.ms=6000"})
	dsn, crashPostgres := startCrashablePostgres(t)
	table, files := tableSinks(t, kafka.addr, dsn), fileSinks(t, kafka.addr)
	stop := writeEvents(t, createEventTopics(t, kafka.addr))
	both := func(f func(s *sinks)) {
		f(table)
		f(files)
		table.awaitRows(2000)
		files.awaitRows(2000)
	}
	oldest := func(s *sinks) *process { return s.pods[slices.IndexFunc(s.pods, (*process).alive)] }

	both(func(s *sinks) { s.start(); s.start() })
	for range 3 {
		both(func(s *sinks) { // a deploy
			s.start()
			assert.NoError(t, oldest(s).stop())
		})
		both(func(s *sinks) {
			oldest(s).kill()
			s.start()
		})

		paused := oldest(table)
		require.NoError(t, paused.cmd.Process.Signal(syscall.SIGSTOP))
		time.Sleep(12 * time.Second) // its partitions have another owner by then
		require.NoError(t, paused.cmd.Process.Signal(syscall.SIGCONT))
		table.awaitRows(2000)
		crashPostgres()
		table.awaitRows(2000)
	}

	// As on a replica. It lasts for longer than the attempts of a record, so good rows could become dead letters.
	setReadOnly(t, dsn, "on")
	time.Sleep(45 * time.Second)
	setReadOnly(t, dsn, "off")
	table.awaitRows(2000)

	executeEach(t, dsn, "ALTER TABLE events RENAME item TO article") // a broken migration, for as long
	time.Sleep(45 * time.Second)
	executeEach(t, dsn, "ALTER TABLE events RENAME article TO item")
	table.awaitRows(2000)

	require.NoError(t, ended(kafka))
	again, err := runKafka(filepath.Join(filepath.Dir(kafka.data), "server.properties"), kafka.data, listeners{"PLAINTEXT": kafka.addr})
	require.NoError(t, err)
	t.Cleanup(func() { again.stop() })
	both(func(*sinks) {})

	n := stop()
	table.hasEachOnce(n)
	files.hasEachOnce(n)
	t.Log(n, "rows")
}
