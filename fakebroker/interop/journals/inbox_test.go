//go:build unix

package journals

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The database of the inbox goes back while no process runs.
func TestInboxAfterARestore(t *testing.T) {
	t.Parallel()
	db := emptyServer(t)
	for name, test := range map[string]func(*ledger){
		"new records":         (*ledger).requireAll45Changes,
		"quiet partition":     (*ledger).requireQuietPartitionRecovers,
		"until the end":       (*ledger).requireJobRecovers,
		"no position is left": (*ledger).requireReplayFromTheFirstRecord,
		"poison record":       (*ledger).requireResetSkipsPoison,
		"restore on purpose":  (*ledger).requireResetPreventsTheReplay,
		"other tables":        (*ledger).requireOtherTablesRepeatNothing,
		"copied offsets":      (*ledger).requireOtherGroupRepeatsNothing,
		"recreated topic":     (*ledger).requireNoteOfADeletedTopicIsIgnored,
		"deleted records":     (*ledger).requireReplayOfWhatIsLeft,
		"idle owners":         (*ledger).requireNoteOutlivesIdleOwners,
		"rebalance":           (*ledger).requireNoteFollowsThePartition,
		"kill":                (*ledger).requireReplayOutlivesKills,
		"offset without note": (*ledger).requireOffsetWithoutNoteOpens,
		"small limit":         (*ledger).requireCommitsUnderASmallLimit,
	} {
		for _, driver := range allKinds {
			if driver != "sqlite" && !slices.Contains([]string{"new records", "quiet partition", "no position is left"}, name) {
				continue // the others do not depend on the database
			}
			t.Run(name+"/"+driver, func(t *testing.T) {
				t.Parallel()
				test(newLedger(t, db, driver))
			})
		}
	}
}

// ledger is a database with a row for each record of the topic input. The value of a record is a number.
type ledger struct {
	inboxPod
	t      *testing.T
	db     *sql.DB
	schema string
	cl     *client.Client
	k      *fakebroker.Cluster
	sent   int
}

var firstInput = consumer.TopicPartition{Topic: "input"}

func newLedger(t *testing.T, pg *server, driver string) *ledger {
	l := &ledger{t: t, inboxPod: inboxPod{Driver: driver, Name: "shop", Group: "billing", Poison: -1, HangAt: -1}}
	l.newTables(pg)
	l.newCluster()
	return l
}

func (l *ledger) newCluster(opts ...fakebroker.Option) {
	l.k, l.cl = startCluster(l.t, append(opts, fakebroker.Topic("input", 1), fakebroker.Listen("127.0.0.1:0"))...)
	l.Kafka = l.k.Addrs()
}

func (l *ledger) newTables(pg *server) {
	if slices.Contains(mysqlKinds, l.Driver) {
		server := sharedMySQL(l.t, l.Driver)
		name := server.newDatabase(l.t)
		l.DSN, l.db = server.dsn(name), server.open(l.t, name, nil)
		l.exec(journal.MySQLSchema + `CREATE TABLE changes (n INT NOT NULL)`)
		return
	}
	if l.Driver == "sqlite" {
		l.DSN = "file:" + filepath.ToSlash(filepath.Join(l.t.TempDir(), "shop.db")) +
			"?_txlock=immediate&_pragma=busy_timeout(60000)&_pragma=synchronous(off)"
		l.db, l.schema = openDatabase(l.t, "sqlite", l.DSN), journal.SQLiteSchema
	} else {
		space := strings.NewReplacer("/", "_", "TestInboxAfterARestore", "s").Replace(l.t.Name())
		l.DSN = pg.dsn() + " search_path=" + space
		l.db, l.schema = openDatabase(l.t, "pgx", l.DSN), journal.PostgresSchema
		l.exec(`CREATE SCHEMA ` + space)
	}
	l.exec(l.schema + `; CREATE TABLE changes (n INT NOT NULL)`)
}

func (l *ledger) exec(statement string) {
	_, err := l.db.ExecContext(l.t.Context(), statement)
	require.NoError(l.t, err)
}

// backUp copies the tables that Pipe changes.
func (l *ledger) backUp() (restore func()) {
	l.exec(`CREATE TABLE old_changes AS SELECT * FROM changes; CREATE TABLE old_positions AS SELECT * FROM ottla_journal_position`)
	return func() {
		l.exec(`DELETE FROM changes; INSERT INTO changes SELECT * FROM old_changes;
			DELETE FROM ottla_journal_position; INSERT INTO ottla_journal_position SELECT * FROM old_positions`)
	}
}

func (l *ledger) send(n int) {
	var values []string
	for range n {
		values = append(values, strconv.Itoa(l.sent))
		l.sent++
	}
	sendInput(l.t, l.cl, 0, values...)
}

func (l *ledger) changes(t require.TestingT) (all []int) {
	rows, err := l.db.Query(`SELECT n FROM changes ORDER BY n`)
	require.NoError(t, err)
	defer rows.Close()
	for rows.Next() {
		all = append(all, 0)
		require.NoError(t, rows.Scan(&all[len(all)-1]))
	}
	require.NoError(t, rows.Err())
	return all
}

// between returns the numbers from first up to, but without, end.
func between(first, end int) (all []int) {
	for n := first; n < end; n++ {
		all = append(all, n)
	}
	return all
}

func (l *ledger) awaitChanges(want []int) {
	l.t.Helper()
	require.EventuallyWithT(l.t, func(t *assert.CollectT) { require.Equal(t, want, l.changes(t)) }, 30*time.Second, 10*time.Millisecond)
}

func (l *ledger) offset() admin.GroupOffset {
	rows, err := admin.New(l.cl).ListGroupOffsets(l.t.Context(), l.Group, firstInput)
	require.NoError(l.t, err)
	return rows[0]
}

func (l *ledger) awaitOffset(want int64) {
	l.t.Helper()
	require.Eventually(l.t, func() bool { return l.offset().Offset == want }, 30*time.Second, 10*time.Millisecond)
}

func (l *ledger) setOffset(to int64, metadata string) {
	_, err := admin.New(l.cl).AlterGroupOffsets(l.t.Context(), l.Group,
		map[admin.TopicPartition]admin.NewOffset{firstInput: {Offset: to, Metadata: metadata}})
	require.NoError(l.t, err)
}

// confirmed returns the position in the note of the group's offset.
func (l *ledger) confirmed() string {
	note := l.offset().Metadata
	return note[strings.LastIndex(note, ",")+1:]
}

// inboxPod is a process with a client, a journal and a consumer of its own.
type inboxPod struct {
	Kafka                    []string
	Driver, DSN, Name, Group string
	Poison                   int // the handler fails at this record
	HangAt                   int // the process kills itself in the transaction of this record
}

func (p inboxPod) run(ctx context.Context, log *slog.Logger, opts ...consumer.Option) error {
	cl, err := client.New(client.Seeds(p.Kafka...), client.Logger(log))
	if err != nil {
		return err
	}
	tables, closeTables, err := p.connect(ctx)
	if err != nil {
		return errors.Join(err, cl.Close())
	}
	defer closeTables()
	defer cl.Close()
	j, err := journal.Open(ctx, cl, tables, p.Name, journal.Lease(2*time.Second))
	if err != nil {
		return err
	}
	if opts == nil {
		opts = []consumer.Option{consumer.Topics("input")}
	}
	opts = append([]consumer.Option{consumer.Group(p.Group), consumer.AutoCommit(20 * time.Millisecond)}, opts...)
	c, err := consumer.New(cl, opts...)
	if err != nil {
		return err
	}

	if p.Driver == "pgx" {
		return pgxjournal.Pipe(ctx, j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, p.statement(r))
			return err
		})
	}
	return j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		_, err := tx.ExecContext(ctx, p.statement(r))
		return err
	})
}

func (p inboxPod) connect(ctx context.Context) (journal.Database, func(), error) {
	switch p.Driver {
	case "pgx":
		pool, err := pgxpool.New(ctx, p.DSN)
		if err != nil {
			return journal.Database{}, nil, err
		}
		return pgxjournal.Postgres(pool), pool.Close, nil
	case "sql":
		db, err := sql.Open("pgx", p.DSN)
		return journal.Postgres(db), func() { db.Close() }, err
	case "sqlite":
		db, err := sql.Open("sqlite", p.DSN)
		return journal.SQLite(db), func() { db.Close() }, err
	}
	db, err := openMySQL(p.DSN, nil)
	return journal.MySQL(db), func() { db.Close() }, err
}

func (p inboxPod) statement(r consumer.Record) string {
	n, _ := strconv.Atoi(string(r.Value))
	if n == p.HangAt {
		select {}
	}
	if n == p.Poison {
		return `SELECT poison`
	}
	return fmt.Sprintf(`INSERT INTO changes (n) VALUES (%d)`, n)
}

// start runs a pod until stop, which returns its warnings.
func (l *ledger) start(opts ...consumer.Option) (stop func() (warnings string)) {
	ctx, cancel := context.WithCancel(l.t.Context())
	log, ended, pod := new(wiretest.Log), make(chan error, 1), l.inboxPod
	go func() { ended <- pod.run(ctx, log.Logger(slog.LevelWarn), opts...) }()
	return func() string {
		cancel()
		if err := <-ended; err != nil {
			require.ErrorIs(l.t, err, context.Canceled)
		}
		return log.String()
	}
}

// job runs a pod up to the end of the topic.
func (l *ledger) job(opts ...consumer.Option) (warnings string, err error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	log := new(wiretest.Log)
	err = l.run(ctx, log.Logger(slog.LevelWarn), append(opts, consumer.Topics("input"), consumer.UntilEnd())...)
	return log.String(), err
}

// process sends n more records, and runs a job.
func (l *ledger) process(n int, opts ...consumer.Option) (warnings string) {
	l.t.Helper()
	l.send(n)
	warnings, err := l.job(opts...)
	require.NoError(l.t, err)
	return warnings
}

// lose30Of40 leaves the group at 40, and the database at 10.
func (l *ledger) lose30Of40() {
	l.process(10)
	restore := l.backUp()
	l.process(30)
	restore()
}

const goneBack = "the database has gone back"

func (l *ledger) requireAll45Changes() {
	l.lose30Of40()
	require.Contains(l.t, l.process(5), goneBack)
	require.Equal(l.t, between(0, 45), l.changes(l.t))
	require.NotContains(l.t, l.process(1), goneBack)
	require.Equal(l.t, between(0, 46), l.changes(l.t))
}

func (l *ledger) requireQuietPartitionRecovers() {
	l.lose30Of40()
	defer l.start()()
	l.awaitChanges(between(0, 40))
}

func (l *ledger) requireJobRecovers() {
	l.lose30Of40()
	l.process(0)
	require.Equal(l.t, between(0, 40), l.changes(l.t))
}

// The group has begun at 3, and each pod knows only some of its records.
func (l *ledger) requireReplayFromTheFirstRecord() {
	l.process(0)
	l.send(3)
	l.setOffset(3, "")
	restore := l.backUp()
	l.process(4)
	l.process(4)
	restore()
	l.process(1)
	require.Equal(l.t, between(3, 12), l.changes(l.t))
}

func (l *ledger) requireResetSkipsPoison() {
	skip := func() {
		// An automatic commit beside that of the rewind may carry the former note, which only makes a next owner rewind again.
		_, err := l.job(consumer.AutoCommit(time.Hour))
		require.ErrorAs(l.t, err, new(*txn.HandlerError))
		require.EqualValues(l.t, 10, l.offset().Offset)
		require.Equal(l.t, "10", l.confirmed(), "the failed record is not confirmed")
		_, err = admin.New(l.cl).ResetGroupOffsets(l.t.Context(), l.Group, admin.ShiftBy(1), firstInput)
		require.NoError(l.t, err)
		l.process(0)
		require.Equal(l.t, append(between(0, 10), between(11, 20)...), l.changes(l.t))
	}
	l.Poison = 10
	l.process(10)
	restore := l.backUp()
	l.send(10)
	skip()
	restore()
	skip() // now it is the first record of the replay
}

func (l *ledger) requireResetPreventsTheReplay() {
	l.lose30Of40()
	_, err := admin.New(l.cl).ResetGroupOffsets(l.t.Context(), l.Group, admin.Committed, firstInput)
	require.NoError(l.t, err)
	l.process(5)
	require.Equal(l.t, append(between(0, 10), between(40, 45)...), l.changes(l.t))
}

func (l *ledger) requireOtherTablesRepeatNothing() {
	l.process(10)
	l.Name = "renamed"
	l.process(5)
	require.Equal(l.t, between(0, 15), l.changes(l.t))
	l.newTables(nil)
	l.process(5)
	require.Equal(l.t, between(15, 20), l.changes(l.t))
}

func (l *ledger) requireOtherGroupRepeatsNothing() {
	l.process(10)
	copied := l.offset()
	l.Group = "renamed"
	l.setOffset(copied.Offset, copied.Metadata)
	l.process(5)
	require.Equal(l.t, between(0, 15), l.changes(l.t))
}

// Brokers delete the offsets with their topic, but a late commit can bring one back.
func (l *ledger) requireNoteOfADeletedTopicIsIgnored() {
	replace := func() {
		_, err := admin.New(l.cl).DeleteTopics(l.t.Context(), "input")
		require.NoError(l.t, err)
		require.NoError(l.t, l.k.CreateTopic(l.t.Context(), fakebroker.TopicSpec{Name: "input", Partitions: 1, Replicas: 1}))
	}
	l.lose30Of40()
	old := l.offset()
	replace()
	l.send(15)
	l.setOffset(0, old.Metadata)
	require.NotContains(l.t, l.process(0), goneBack)
	require.Equal(l.t, append(between(0, 10), between(40, 55)...), l.changes(l.t))
	require.Equal(l.t, "15", l.confirmed())

	replace()
	l.process(3)
	require.Equal(l.t, append(between(0, 10), between(40, 58)...), l.changes(l.t))
}

func (l *ledger) requireReplayOfWhatIsLeft() {
	deleteBefore := func(offset int64) {
		_, err := admin.New(l.cl).DeleteRecords(l.t.Context(), map[admin.TopicPartition]int64{firstInput: offset})
		require.NoError(l.t, err)
	}
	l.process(10)
	restore := l.backUp()
	l.process(30)
	restore()
	deleteBefore(25)
	require.Contains(l.t, l.process(0, consumer.From(consumer.Latest)), "deleted_before=25")
	require.Equal(l.t, append(between(0, 10), between(25, 40)...), l.changes(l.t))

	restore()
	deleteBefore(40)
	require.Contains(l.t, l.process(0), "deleted_before=40")
	require.Equal(l.t, "10", l.confirmed())
	require.NotContains(l.t, l.process(1), goneBack)
	require.Equal(l.t, append(between(0, 10), 40), l.changes(l.t))
}

// An aborted transaction moves the offset without any record. The second owner even has other tables.
func (l *ledger) requireNoteOutlivesIdleOwners() {
	l.process(10)
	restore := l.backUp()
	l.process(30)
	s, err := txn.New(l.t.Context(), l.cl, "aborts")
	require.NoError(l.t, err)
	defer s.Close()
	for _, name := range []string{"renamed", "shop"} {
		before := l.offset()
		tx, err := s.Begin(l.t.Context())
		require.NoError(l.t, err)
		_, err = tx.Send(l.t.Context(), consumer.Record{}.Forward("input"))
		require.NoError(l.t, err)
		require.NoError(l.t, tx.Abort(l.t.Context()))
		l.Name = name
		stop := l.start()
		l.awaitOffset(before.Offset + 2)
		stop()
		require.Equal(l.t, before.Metadata, l.offset().Metadata)
	}
	restore()
	l.process(0)
	require.Equal(l.t, between(0, 40), l.changes(l.t))
}

// The pod that gets the partition has run since before the restore, but has never read it.
func (l *ledger) requireNoteFollowsThePartition() {
	opts := []consumer.Option{consumer.Topics("input"), consumer.GroupProtocol("classic"),
		consumer.Properties(map[string]string{"heartbeat.interval.ms": "50"})}
	l.process(10)
	restore := l.backUp()
	stop := l.start(opts...)
	l.send(30)
	l.awaitOffset(40)
	defer l.start(opts...)()
	require.Eventually(l.t, func() bool {
		groups, err := admin.New(l.cl).DescribeGroups(l.t.Context(), l.Group)
		return err == nil && len(groups[0].Members) == 2
	}, 30*time.Second, 10*time.Millisecond)
	restore()
	stop()
	l.awaitChanges(between(0, 40))
}

const inboxPodEnv = "OTTLA_INBOX_POD"

// TestInboxPod is the child process of requireReplayOutlivesKills.
func TestInboxPod(t *testing.T) {
	text, ok := os.LookupEnv(inboxPodEnv)
	if !ok {
		t.Skip("TestInboxAfterARestore runs it")
	}
	var p inboxPod
	require.NoError(t, json.Unmarshal([]byte(text), &p))
	require.NoError(t, p.run(t.Context(), slog.Default(), consumer.Assign("input", 0))) // no session has to expire
}

// The pods die before the restore, at the first record of the replay, and in its middle.
func (l *ledger) requireReplayOutlivesKills() {
	killAt := func(n int, notes ...string) {
		pod := l.inboxPod
		pod.HangAt = n
		text, err := json.Marshal(pod)
		require.NoError(l.t, err)
		cmd := exec.CommandContext(l.t.Context(), os.Args[0], "-test.run=^TestInboxPod$", "-test.timeout=1m")
		cmd.Env = append(cmd.Environ(), inboxPodEnv+"="+string(text))
		var out wiretest.Log
		cmd.Stdout, cmd.Stderr = &out, &out
		require.NoError(l.t, cmd.Start())
		l.awaitChanges(between(0, n))
		l.awaitOffset(int64(n))
		require.NoError(l.t, cmd.Process.Kill())
		require.EqualError(l.t, cmd.Wait(), "signal: killed", "%s", &out)
		require.Equal(l.t, between(0, n), l.changes(l.t))
		require.Contains(l.t, notes, l.confirmed())
	}
	l.process(10)
	restore := l.backUp()
	l.send(35)
	killAt(40, "40")
	restore()
	killAt(10, "10", "40") // an automatic commit may repeat the old note until a record is done
	killAt(25, "25")
	l.process(0)
	require.Equal(l.t, between(0, 45), l.changes(l.t))
}

// v0.7.0 commits no metadata. Other programs may have left their own.
func (l *ledger) requireOffsetWithoutNoteOpens() {
	l.process(10)
	for _, metadata := range []string{"", "host-7", "ottla.inbox2=later", "ottla.inbox1=,,,"} {
		l.setOffset(int64(l.sent), metadata)
		require.NotContains(l.t, l.process(1), goneBack)
		require.Equal(l.t, between(0, l.sent), l.changes(l.t))
		require.Equal(l.t, strconv.Itoa(l.sent), l.confirmed())
	}
}

func (l *ledger) requireCommitsUnderASmallLimit() {
	l.newCluster(fakebroker.Config("offset.metadata.max.bytes", "20"))
	require.Contains(l.t, l.process(10), "raise offset.metadata.max.bytes")
	require.EqualValues(l.t, 10, l.offset().Offset)
}
