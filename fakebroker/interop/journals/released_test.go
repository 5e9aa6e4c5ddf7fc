// Package journals tests the outbox and the inbox with real databases, and that the tables of each release open.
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

	bytes   string // the format of a literal
	counter string // a query for the statement that restores the row counter, if there is one
}

var sqlite = dialect{
	name: "journal-sqlite", with: journal.SQLite, schema: journal.SQLiteSchema,
	open: func(t *testing.T) *sql.DB {
		file := filepath.ToSlash(filepath.Join(t.TempDir(), "shop.db"))
		return openDatabase(t, "sqlite", "file:"+file+"?_txlock=immediate&_pragma=busy_timeout(60000)&_pragma=synchronous(off)")
	},
	bytes: `x'%x'`,
}

func TestReleasedSQLiteJournalsOpen(t *testing.T) { sqlite.requireSamplesOpen(t) }

func TestReleasedSQLiteSendersOpen(t *testing.T) { sqlite.requireSendersOpen(t) }

// senderSuffix follows the name of a dialect in the files of its sample of OneSender.
const senderSuffix = "-sender"

// samples returns those of the releases, without an extension.
func samples(t *testing.T, name string) []string {
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", name+".sql"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for i := range files {
		files[i] = strings.TrimSuffix(files[i], ".sql")
	}
	return files
}

func (d dialect) requireSamplesOpen(t *testing.T) {
	t.Parallel()
	for _, sample := range append(samples(t, d.name), filepath.Join("testdata", d.name)) { // that is the first of version 3
		t.Run(filepath.Base(filepath.Dir(sample)), func(t *testing.T) { d.requireOpensWhole(t, sample) })
	}
}

func (d dialect) requireSendersOpen(t *testing.T) {
	t.Parallel()
	for _, sample := range samples(t, d.name+senderSuffix) {
		t.Run(filepath.Base(filepath.Dir(sample)), func(t *testing.T) {
			db, cl := d.load(t, sample)
			require.NoError(t, d.requireSent(t, db, cl, sample).Close())
		})
	}
}

// hasOutbox reports whether the tables of a sample have version 3 or later.
func hasOutbox(t *testing.T, sample string) bool {
	return strings.Contains(readFile(t, sample+".sql"), "ottla_outbox")
}

// load restores a sample. It runs the schema again only where the upgrade says so.
func (d dialect) load(t *testing.T, sample string) (*sql.DB, *client.Client) {
	db := d.open(t)
	_, err := db.Exec(readFile(t, sample+".sql"))
	require.NoError(t, err)
	snapshot, err := fakebroker.LoadSnapshot(sample + ".snapshot.tar.gz")
	require.NoError(t, err)
	_, cl := startCluster(t, fakebroker.From(snapshot), noNewTopics, fakebroker.Config("group.initial.rebalance.delay.ms", "0"))
	if !hasOutbox(t, sample) {
		_, err = journal.Open(t.Context(), cl, d.with(db), "shop")
		require.ErrorContains(t, err, "run db.Exec(journal.")
		_, err = db.Exec(d.schema)
		require.NoError(t, err)
	}
	return db, cl
}

var noNewTopics = fakebroker.Config("auto.create.topics.enable", "false")

func (d dialect) requireOpensWhole(t *testing.T, sample string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	db, cl := d.load(t, sample)
	j := d.requireSent(t, db, cl, sample)

	// The group has no offsets, and starts at 0. Only the stored positions tell that those records are done.
	sendInput(t, cl, 1, "new")
	require.Equal(t, []string{"new"}, pipeInput(ctx, t, cl, j, sampleGroup), restoreIt)
	require.NoError(t, j.Close())
}

// heldTopic is missing in the cluster of a sample of version 3.
const heldTopic = "refunds"

// requireSent opens the journal, and requires each record of the sample once, in order, and before a new one.
func (d dialect) requireSent(t *testing.T, db *sql.DB, cl *client.Client, sample string) *journal.Journal {
	j, err := journal.Open(t.Context(), cl, d.with(db), "shop", journal.Lease(2*time.Second))
	require.NoError(t, err, restoreIt)
	t.Cleanup(func() { _ = abandon(j) })
	newer := newerThan(sample)
	require.NoError(t, j.Do(t.Context(), submit(newer)), restoreIt)

	if hasOutbox(t, sample) {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			h, err := j.Health(t.Context())
			require.NoError(c, err)
			require.Equal(c, 2, h.Rows, restoreIt)
			require.Len(c, h.Held, 2, restoreIt)
			require.Zero(c, h.MayRepeat, restoreIt)
		}, time.Minute, 10*time.Millisecond)
		_, err := admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: heldTopic, Partitions: 1})
		require.NoError(t, err)
	}
	requireLines(t, db, cl, readFile(t, sample+".txt")+lineOf(newer))
	return j
}

// newerThan returns a record with the key of an unsent row.
func newerThan(sample string) producer.Record {
	r := producer.Record{Topic: "orders", Key: []byte("unsent"), Value: []byte("newer"), Timestamp: moment}.To(1)
	if strings.HasSuffix(sample, senderSuffix) {
		r.Key = []byte("book")
		return r.To(0)
	}
	return r
}

// requireLines waits until no row is left, and Kafka has exactly the records that the lines describe.
func requireLines(t *testing.T, db *sql.DB, cl *client.Client, lines string) {
	want := map[string]string{}
	for line := range strings.Lines(lines) {
		want[strings.Fields(line)[0]] += line
	}
	// The broker writes the commit markers after it has acknowledged the commit.
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		var rows int
		_ = db.QueryRow(`SELECT count(*) FROM ottla_journal`).Scan(&rows) // version 3 has no such table
		require.Zero(c, rows, "rows of an earlier release are left")
		require.NoError(c, db.QueryRow(`SELECT count(*) FROM ottla_outbox`).Scan(&rows))
		require.Zero(c, rows, "rows are left")
		require.Equal(c, want, committedLines(t.Context(), c, cl), "each record once and in order, by partition: "+restoreIt)
	}, 30*time.Second, 10*time.Millisecond)
}

// abandon closes a journal, and does not wait for its rows.
func abandon(j *journal.Journal) error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return j.Shutdown(ended)
}

// committedLines describes the committed records of a sample's topics, by partition.
func committedLines(ctx context.Context, t require.TestingT, cl *client.Client) map[string]string {
	topics := []string{"orders", "invoices"}
	if _, err := admin.New(cl).DescribeTopics(ctx, heldTopic); err == nil {
		topics = append(topics, heldTopic)
	}
	c, err := consumer.New(cl, consumer.Topics(topics...), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	require.NoError(t, err)
	defer c.Close()

	lines := map[string]string{}
	for r, err := range c.Records(ctx) {
		require.NoError(t, err)
		sent := r.Forward(r.Topic).To(r.Partition)
		sent.Timestamp = r.Timestamp
		line := lineOf(sent)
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
	return func(_ context.Context, tx *journal.Tx) error { return tx.Submit(records...) }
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
