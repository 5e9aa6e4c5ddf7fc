// Package journals tests that the journal tables of each release open. See client/docs/compatibility.md.
// It is apart from package interop, whose tests all need Apache Kafka.
package journals

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

const (
	releasedDir = "../../testdata/released"
	restoreIt   = "restore it; see client/docs/compatibility.md"
	sampleGroup = "new-group" // has the positions of the samples; those of version 1 name no group
)

// dialect is a kind of database. Its sample has three files: the tables, their cluster, and the submitted records.
type dialect struct {
	name   string // of the files, without the extension
	open   func(t *testing.T) *sql.DB
	with   func(*sql.DB) journal.Database
	schema string

	keepRows string // makes DELETE on ottla_journal do nothing
	bytes    string // the format of a literal
	counter  string // a query for the statement that restores the row counter
}

var sqlite = dialect{
	name: "journal-sqlite", with: journal.SQLite, schema: journal.SQLiteSchema,
	open: func(t *testing.T) *sql.DB {
		file := filepath.ToSlash(filepath.Join(t.TempDir(), "shop.db"))
		return openDatabase(t, "sqlite", "file:"+file+"?_txlock=immediate&_pragma=busy_timeout(60000)")
	},
	keepRows: `CREATE TRIGGER keep BEFORE DELETE ON ottla_journal BEGIN SELECT RAISE(IGNORE); END`,
	bytes:    `x'%x'`,
	counter:  `SELECT 'UPDATE ottla_journal_number SET n = ' || n FROM ottla_journal_number`,
}

func TestReleasedSQLiteJournalsOpen(t *testing.T) { sqlite.requireSamplesOpen(t) }

func (d dialect) requireSamplesOpen(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", d.name+".sql"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			d.requireOpensWhole(t, strings.TrimSuffix(file, ".sql"))
		})
	}
}

// requireOpensWhole opens the tables as they are: users run the schema only once.
func (d dialect) requireOpensWhole(t *testing.T, sample string) {
	db := d.open(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := db.ExecContext(ctx, readFile(t, sample+".sql"))
	require.NoError(t, err)
	snapshot, err := fakebroker.LoadSnapshot(sample + ".snapshot.tar.gz")
	require.NoError(t, err)
	_, cl := startCluster(t, fakebroker.From(snapshot))
	j, err := journal.Open(ctx, cl, d.with(db), "shop", journal.Lease(2*time.Second))
	require.NoError(t, err, restoreIt)

	// An unsent row has this key, so the new record must wait for it.
	newer := producer.Record{Topic: "orders", Key: []byte("unsent"), Value: []byte("newer"), Timestamp: moment}.To(1)
	require.NoError(t, j.Do(ctx, submit(newer)), restoreIt)
	require.Eventually(t, func() bool {
		var rows int
		return db.QueryRowContext(ctx, `SELECT count(*) FROM ottla_journal`).Scan(&rows) == nil && rows == 0
	}, time.Minute, 20*time.Millisecond, "rows are left")
	want := map[string]string{}
	for line := range strings.Lines(readFile(t, sample+".txt") + lineOf(newer)) {
		want[strings.Fields(line)[0]] += line
	}
	// The broker writes the commit markers after it has acknowledged the commit.
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		require.Equal(t, want, committedLines(ctx, t, cl), "each record once and in order, by partition: "+restoreIt)
	}, 20*time.Second, 20*time.Millisecond)

	// The group has no offsets, and starts at 0. Only the stored positions tell that those records are done.
	sendInput(t, cl, 1, "new")
	require.Equal(t, []string{"new"}, pipeInput(ctx, t, cl, j, sampleGroup), restoreIt)
	require.NoError(t, j.Close())
}

// committedLines describes the committed records of a sample's topics, by partition.
func committedLines(ctx context.Context, t require.TestingT, cl *client.Client) map[string]string {
	c, err := consumer.New(cl, consumer.Topics("orders", "invoices"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	require.NoError(t, err)
	defer c.Close()

	lines := map[string]string{}
	for r, err := range c.Records(ctx) {
		require.NoError(t, err)
		line := lineOf(r.Forward(r.Topic).To(r.Partition))
		lines[strings.Fields(line)[0]] += line
	}
	return lines
}

var moment = time.UnixMilli(946684800123)

// lineOf describes a record. Samples store these lines, so never change their form.
func lineOf(r producer.Record) string {
	partition, _ := r.Partition()
	line := fmt.Sprintf("%s-%d time=%d key=%s value=%s",
		r.Topic, max(partition, 0), r.Timestamp.UnixMilli(), quotedOrNull(r.Key), quotedOrNull(r.Value))
	for _, h := range r.Headers {
		line += fmt.Sprintf(" %s=%s", h.Key, quotedOrNull(h.Value))
	}
	return line + "\n"
}

func quotedOrNull(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

// startCluster starts a cluster that lets nothing expire. A database cannot run in virtual time, so samples get old.
func startCluster(t *testing.T, opts ...fakebroker.Option) (*fakebroker.Cluster, *client.Client) {
	k := fakebroker.Start(t, append(opts,
		fakebroker.Config("log.retention.ms", "-1"), fakebroker.Config("offsets.retention.minutes", "2000000000"),
		fakebroker.Config("offsets.topic.num.partitions", "1"),
		fakebroker.Config("transaction.state.log.num.partitions", "1"))...)
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	t.Cleanup(func() { _ = cl.Close() }) // the writer has stopped its broker
	return k, cl
}

func submit(records ...producer.Record) func(context.Context, *journal.Tx) error {
	return func(_ context.Context, tx *journal.Tx) error {
		for _, r := range records {
			if err := tx.Submit(r); err != nil {
				return err
			}
		}
		return nil
	}
}

func sendInput(t *testing.T, cl *client.Client, partition int32, values ...string) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	for _, v := range values {
		_, err := p.Send(t.Context(), producer.Record{Topic: "input", Value: []byte(v)}.To(partition))
		require.NoError(t, err)
	}
	require.NoError(t, p.Close())
}

// pipeInput reads the topic input from its start to its end, and returns the values that the journal did not skip.
// It leaves no offsets in Kafka.
func pipeInput(ctx context.Context, t *testing.T, cl *client.Client, j *journal.Journal, group string) (got []string) {
	c, err := consumer.New(cl, consumer.Group(group), consumer.Topics("input"), consumer.From(consumer.Earliest),
		consumer.UntilEnd())
	require.NoError(t, err)
	var mu sync.Mutex
	require.NoError(t, j.Pipe(ctx, c, func(_ context.Context, _ *journal.Tx, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, string(r.Value))
		return nil
	}))
	require.NoError(t, c.Close())
	_, err = admin.New(cl).DeleteGroups(ctx, group)
	require.NoError(t, err)
	return got
}

func openDatabase(t *testing.T, driver, dsn string) *sql.DB {
	db, err := sql.Open(driver, dsn)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}
