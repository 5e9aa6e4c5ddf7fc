//go:build unix

package journals

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// upgraded is a shop with a sample of v0.7.0 or earlier, and the new tables beside its own.
type upgraded struct {
	*shop
	dialect dialect
	sample  string
}

const lastOldRelease = "d9702b3"

func dialectOf(kind string) dialect {
	if kind == "sqlite" {
		return sqlite
	}
	return postgres
}

func upgrade(t *testing.T, kind, sample string) upgraded {
	s := &shop{t: t, isSQLite: kind == "sqlite", way: way{pgx: kind == "pgx"}}
	s.newDatabase()
	s.exec(readFile(t, sample+".sql") + dialectOf(kind).schema)
	snapshot, err := fakebroker.LoadSnapshot(sample + ".snapshot.tar.gz")
	require.NoError(t, err)
	s.k, s.cl = startCluster(t, fakebroker.From(snapshot), noNewTopics)
	return upgraded{s, dialectOf(kind), sample}
}

// oldSamples returns the samples that have members, each with a name.
func oldSamples(t *testing.T, kind string) map[string]string {
	all, d := map[string]string{}, dialectOf(kind)
	for _, sample := range append(samples(t, d.name), samples(t, d.name+senderSuffix)...) {
		if !hasOutbox(t, sample) {
			all[strings.TrimPrefix(sample, releasedDir+"/")+"/"+kind] = sample
		}
	}
	return all
}

func (u upgraded) start(opts ...journal.Option) *journal.Journal {
	return u.openAs("shop", u.way, opts...)
}

// requireAllBefore commits a new record, and requires the stored ones before it, and then more.
func (u upgraded) requireAllBefore(j *journal.Journal, more string) (all string) {
	newer := newerThan(u.sample)
	require.NoError(u.t, commit(u.t.Context(), j, u.way, `SELECT 1`, newer))
	requireLines(u.t, u.db, u.cl, readFile(u.t, u.sample+".txt")+more+lineOf(newer))
	u.await(`SELECT count(*) FROM ottla_journal_member WHERE expires <> 0`, 0)
	require.Zero(u.t, u.health(j).MayRepeat)
	return more + lineOf(newer)
}

// The first process dies at each step of its database in turn, up to the one at which it has sent all rows. The quick
// run takes every seventh step of the last release's samples. With OTTLA_EFFORT=full, it is each step of each sample.
func TestTakeoverOutlivesACrash(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for _, kind := range []string{"sql", "sqlite"} {
		for name, sample := range oldSamples(t, kind) {
			if wiretest.Effort(t, !strings.HasPrefix(name, lastOldRelease), false) {
				continue
			}
			tests[name] = func(t *testing.T) {
				crashes, halfway := 0, 0
				for step, isDone := 0, false; !isDone && !t.Failed(); step += wiretest.Effort(t, 7, 1) {
					t.Run(fmt.Sprint(step), func(t *testing.T) {
						u := upgrade(t, kind, sample)
						u.crashAt(step)
						old, copies := u.count(oldRows), u.count(allRows)
						if crashes, isDone = crashes+1, old+copies == 0; copies > 0 {
							halfway++
						}
						u.requireAllBefore(u.start(), "")
					})
				}
				t.Logf("%d crashes, %d of them with copied rows", crashes, halfway)
				require.NotZero(t, halfway)
			}
		}
	}
	together(t, tests)
}

const oldRows = `SELECT count(*) FROM ottla_journal`

func (u upgraded) crashAt(step int) {
	m, db := u.mortal(step)
	dying := *u.shop
	dying.db = db
	ctx, cancel := context.WithCancel(u.t.Context())
	opened := make(chan *journal.Journal)
	go func() {
		j, _ := journal.Open(ctx, u.cl, dying.tables(way{}), "shop")
		opened <- j
	}()
	require.Eventually(u.t, m.isDead, time.Minute, time.Millisecond)
	cancel()
	if j := <-opened; j != nil {
		_ = abandon(j)
	}
	require.NoError(u.t, db.Close())
	u.exec(`UPDATE ottla_outbox_sender SET expires = 1`) // so that the test need not wait for that
}

func TestTakeoverAfterARestore(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for _, kind := range formerKinds {
		for name, sample := range oldSamples(t, kind) {
			if kind != "pgx" || strings.HasPrefix(name, lastOldRelease) {
				tests[name] = func(t *testing.T) { upgrade(t, kind, sample).requireRestoredRowsAreNotRepeated() }
			}
		}
	}
	together(t, tests)
}

// The backup is from before the takeover. It is restored first beside the sender, and then while no process runs.
func (u upgraded) requireRestoredRowsAreNotRepeated() {
	restore := u.backUp(append([]string{"ottla_journal_member", "ottla_journal"}, outboxTables...)...)
	j := u.start(shortLease)
	sent := u.requireAllBefore(j, "")
	restore()
	sent = u.requireAllBefore(j, sent)
	require.NoError(u.t, j.Close())
	restore()
	u.requireAllBefore(u.start(), sent)
}

func TestTakeoverBesideOldProcesses(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(upgraded){
		"lease expires":    upgraded.requireOpenAwaitsTheLease,
		"lease is renewed": upgraded.requireOpenNamesTheStep,
		"later rows":       upgraded.requireLaterRowsAreTakenOver,
		"backlog":          upgraded.requireMembersKeepTheirOrder,
		"another cluster":  upgraded.requireTheRegistrationStays,
	} {
		for _, kind := range formerKinds {
			sample := filepath.Join(releasedDir, lastOldRelease, dialectOf(kind).name)
			tests[name+"/"+kind] = func(t *testing.T) { test(upgrade(t, kind, sample)) }
		}
	}
	together(t, tests)
}

// lease gives the sample's member to an old process.
func (u upgraded) lease(until time.Time) error {
	_, err := u.db.Exec(`UPDATE ottla_journal_member SET holder = 'old-pod pid 7 #x', expires = $1`, until.UnixMilli())
	return err
}

func (u upgraded) requireOpenAwaitsTheLease() {
	end := time.Now().Add(time.Second).Truncate(time.Millisecond)
	require.NoError(u.t, u.lease(end))
	j := u.start()
	require.False(u.t, time.Now().Before(end))
	u.requireAllBefore(j, "")
}

func (u upgraded) requireOpenNamesTheStep() {
	stored := u.count(oldRows)
	require.NoError(u.t, u.lease(time.Now().Add(time.Minute)))
	ctx, stop := context.WithCancel(u.t.Context())
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			assert.NoError(u.t, u.lease(time.Now().Add(time.Minute)))
		}
	})
	_, err := journal.Open(u.t.Context(), u.cl, u.tables(u.way), "shop")
	stop()
	renewing.Wait()
	require.ErrorContains(u.t, err, "(old-pod pid 7)")
	require.ErrorContains(u.t, err, "stop all of its processes, and then start the new ones")
	require.Equal(u.t, stored, u.count(oldRows))

	require.NoError(u.t, u.lease(time.UnixMilli(1)))
	u.requireAllBefore(u.start(), "")
}

// storeOld writes rows as a process of v0.7.0 would, with the numbers from first on, and returns their lines.
func (u upgraded) storeOld(first, n int, member func(number int) int) (lines string) {
	var values []string
	for i := first; i < first+n; i++ {
		value := fmt.Sprintf("%05d", i)
		row := "\x01\x06orders\x02\xfb\xd8\xbe\xd6\xc6\x1b\x07unsent\x06" + value + "\x00"
		literal := fmt.Sprintf(u.dialect.bytes, row)
		values = append(values, fmt.Sprintf(`('shop', %d, %d, 1, 1152106777170329619, 0, %s)`, member(i), i, literal))
		lines += lineOf(producer.Record{Topic: "orders", Key: []byte("unsent"), Value: []byte(value), Timestamp: moment}.To(1))
	}
	u.exec(`INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ` + strings.Join(values, ", "))
	return lines
}

// An old process starts beside the new one, stores rows, and dies.
func (u upgraded) requireLaterRowsAreTakenOver() {
	j := u.start(shortLease)
	sent := u.requireAllBefore(j, "")
	require.NoError(u.t, u.lease(time.Now().Add(time.Minute)))
	later := u.storeOld(100, 3, func(int) int { return 1 })
	require.ErrorContains(u.t, u.health(j).Trouble, "v0.7.0 or earlier is running with this journal (old-pod pid 7)")
	time.Sleep(700 * time.Millisecond) // the sender looks twice
	require.Equal(u.t, 3, u.count(oldRows), "the rows of a live process are its own")

	require.NoError(u.t, u.lease(time.UnixMilli(1)))
	u.await(oldRows, 0)
	u.requireAllBefore(j, sent+later)
	require.NoError(u.t, u.health(j).Trouble)
}

// Three members have taken turns with one key, and each has several pages of rows.
func (u upgraded) requireMembersKeepTheirOrder() {
	u.exec(`INSERT INTO ottla_journal_member VALUES ('shop', 2, 1, 'writer', 1), ('shop', 3, 1, 'writer', 1)`)
	backlog := u.storeOld(100, 1500, func(n int) int { return 3 - n%3 })
	u.requireAllBefore(u.start(), backlog)
}

func (u upgraded) requireTheRegistrationStays() {
	const registration = `SELECT cluster || ' ' || mark FROM ottla_journal_name`
	var before, after string
	require.NoError(u.t, u.db.QueryRow(registration).Scan(&before))
	_, other := startCluster(u.t)
	_, err := journal.Open(u.t.Context(), other, u.tables(u.way), "shop")
	require.ErrorContains(u.t, err, "belongs to the Kafka cluster")
	u.requireAllBefore(u.start(), "")
	require.NoError(u.t, u.db.QueryRow(registration).Scan(&after))
	require.Equal(u.t, before, after)
}
