//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests run the inbox on SQLite, in virtual time. The value of each record is a number of its own.

// inboxDay is a cluster whose topic input can be truncated, and a database that can go back.
type inboxDay struct {
	t      *testing.T
	k      *fakebroker.Cluster
	cl     *client.Client
	db     *sql.DB
	sent   int
	pods   int
	isBad  func(n int) bool // such a record violates a constraint
	slow   time.Duration    // each call of a handler
	holder int32            // the broker that alone has the latest records, or 0
}

func onInboxDay(t *testing.T, f func(*testing.T, *inboxDay)) {
	synctest.Test(t, func(t *testing.T) {
		d := &inboxDay{t: t, isBad: func(int) bool { return false }}
		d.k, d.cl = startCluster(t, fakebroker.Brokers(3), fakebroker.Topic("dead", 1))
		require.NoError(t, d.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "input", Partitions: 1, Replicas: 2,
			Configs: map[string]string{"unclean.leader.election.enable": "true", "min.insync.replicas": "1", "max.message.bytes": "9000000"}}))
		d.db = openDatabase(t, "sqlite", ":memory:")
		d.db.SetMaxOpenConns(1) // SQLite would wait for its lock in real time
		d.exec(journal.SQLiteSchema + `; CREATE TABLE changes (n INT NOT NULL CHECK (n >= 0))`)
		f(t, d)
	})
}

func (d *inboxDay) exec(statement string) {
	_, err := d.db.Exec(statement)
	require.NoError(d.t, err)
}

func (d *inboxDay) send(n int) {
	p, err := producer.New(d.cl)
	require.NoError(d.t, err)
	for range n {
		require.NoError(d.t, p.Submit(d.t.Context(), producer.Record{Topic: "input", Value: fmt.Append(nil, d.sent)}, nil))
		d.sent++
	}
	require.NoError(d.t, p.Close())
}

// beginLoss kills the follower, so that truncate loses the records from now on.
func (d *inboxDay) beginLoss() {
	require.NoError(d.t, d.k.AwaitISR(d.t.Context(), "input", 0))
	time.Sleep(time.Second)
	d.holder = d.k.Leader("input", 0)
	isr := d.k.InSync("input", 0)
	require.NoError(d.t, d.k.Kill(d.t.Context(), isr[0]+isr[1]-d.holder))
}

// truncate is an unclean election. It writes n records before the former leader returns.
func (d *inboxDay) truncate(n int) {
	ctx, follower := d.t.Context(), d.k.Stopped()
	d.send(1) // the follower is out of sync now
	require.NoError(d.t, d.k.Kill(ctx, d.holder))
	require.NoError(d.t, d.k.Restart(ctx, follower...))
	d.send(n)
	require.NoError(d.t, d.k.Restart(ctx, d.holder))
	d.holder = 0
}

// backUp copies the changes and the positions. The outbox stays, as if its rows had been sent.
func (d *inboxDay) backUp() (restore func()) {
	d.exec(`DROP TABLE IF EXISTS old_changes; DROP TABLE IF EXISTS old_positions;
		CREATE TABLE old_changes AS SELECT * FROM changes; CREATE TABLE old_positions AS SELECT * FROM ottla_journal_position`)
	return func() {
		d.exec(`DELETE FROM changes; INSERT INTO changes SELECT * FROM old_changes;
			DELETE FROM ottla_journal_position; INSERT INTO ottla_journal_position SELECT * FROM old_positions`)
	}
}

// dayPod is a process with a client of its own.
type dayPod struct {
	id     string
	d      *inboxDay
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

// start runs a pod. batch is the size of its batches, or 0 for Pipe.
func (d *inboxDay) start(batch int, opts ...consumer.RunOption) *dayPod {
	d.pods++
	ctx, cancel := context.WithCancel(d.t.Context())
	p := &dayPod{id: fmt.Sprint("pod-", d.pods), d: d, cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = p.run(ctx, batch, opts)
	}()
	d.t.Cleanup(func() { <-p.ended })
	return p
}

func (p *dayPod) run(ctx context.Context, batch int, opts []consumer.RunOption) error {
	d := p.d
	cl, err := client.New(client.Cluster(d.k), client.ClientID(p.id), client.CloseTimeout(5*time.Second))
	if err != nil {
		return err
	}
	defer cl.Close()
	j, err := journal.Open(ctx, cl, journal.SQLite(d.db), "shop")
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("input"))
	if err != nil {
		return err
	}
	apply := func(ctx context.Context, tx *journal.Tx, records ...consumer.Record) error {
		time.Sleep(d.slow)
		for _, r := range records {
			n, _ := strconv.Atoi(string(r.Value))
			if d.isBad(n) {
				n = -1
			}
			if _, err := tx.ExecContext(context.WithoutCancel(ctx), `INSERT INTO changes VALUES ($1)`, n); err != nil {
				return err
			}
		}
		return nil
	}
	if batch == 0 {
		return j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error { return apply(ctx, tx, r) }, opts...)
	}
	return j.PipeBatches(ctx, c, func(ctx context.Context, tx *journal.Tx, records []consumer.Record) error {
		return apply(ctx, tx, records...)
	}, append(opts, consumer.BatchRecords(batch))...)
}

// cutOff keeps the pod from Kafka. It continues with the records that it has, although they may be another pod's by now.
func (p *dayPod) cutOff() *fault.Injection { return p.d.k.Inject(fault.Any().Client(p.id).Hang()) }

func (p *dayPod) stop() error {
	p.cancel()
	<-p.ended
	// The pod may have got no connection to give its lease back. SQLite's clock is real, so the lease would outlast the day.
	p.d.exec(`UPDATE ottla_outbox_sender SET expires = 0`)
	return p.err
}

// kill stops the pod without a last commit.
func (p *dayPod) kill() {
	p.cutOff()
	_ = p.stop()
}

func (d *inboxDay) changes() (all []int) { return (&ledger{db: d.db}).changes(d.t) }

func (d *inboxDay) numbersIn(topic string) (all []int) {
	c, err := consumer.New(d.cl, consumer.Assign(topic, 0), consumer.UntilEnd())
	require.NoError(d.t, err)
	defer c.Close()
	for r, err := range c.Records(d.t.Context()) {
		require.NoError(d.t, err)
		n, _ := strconv.Atoi(string(r.Value))
		all = append(all, n)
	}
	return all
}

// requireExact requires that each record of the log is applied once, or is a dead letter. One that a truncation has removed
// may be applied too, but not twice.
func (d *inboxDay) requireExact(restored bool) {
	d.t.Helper()
	changes, dead := d.changes(), d.numbersIn("dead")
	require.Equal(d.t, slices.Compact(slices.Clone(changes)), changes, "a record is applied twice")
	if slices.Sort(dead); !restored {
		require.Equal(d.t, slices.Compact(slices.Clone(dead)), dead, "a dead letter is repeated")
	}
	for _, n := range d.numbersIn("input") {
		got := []bool{slices.Contains(changes, n), slices.Contains(dead, n)}
		require.Equal(d.t, []bool{!d.isBad(n), d.isBad(n)}, got, "record %d: applied, dead", n)
	}
}

func TestInboxOnRandomDays(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			onInboxDay(t, func(t *testing.T, d *inboxDay) { d.live(rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func (d *inboxDay) live(random *rand.Rand) {
	oneIn := []int{15, 1000}[random.IntN(2)]
	d.isBad = func(n int) bool { return n%oneIn == 7 }
	d.slow = []time.Duration{0, 50 * time.Millisecond, 700 * time.Millisecond}[random.IntN(3)]
	start := func() *dayPod {
		return d.start(random.IntN(2)*(1+random.IntN(20)), consumer.DeadLetter("dead"), consumer.Attempts(2), consumer.DeadLettersPerMinute(0))
	}
	pods, restore, restored := []*dayPod{start(), start()}, d.backUp(), false
	for range 14 {
		p := &pods[random.IntN(2)]
		action := []string{"send", "send", "send", "kill", "deploy", "cut off", "back up", "restore", "truncate", "truncate"}[random.IntN(10)]
		d.t.Log(time.Now().Format(time.TimeOnly), action, (*p).id, "sent:", d.sent)
		switch action {
		case "kill":
			(*p).kill()
			*p = start()
		case "deploy":
			_ = (*p).stop()
			*p = start()
		case "cut off":
			time.AfterFunc(time.Duration(random.IntN(70))*time.Second, (*p).cutOff().Remove)
		case "back up":
			restore = d.backUp()
		case "restore":
			restore()
			restored = true
		case "truncate":
			if d.holder == 0 {
				d.beginLoss()
			} else {
				d.truncate(1 + random.IntN(40))
			}
		}
		d.send(random.IntN(2) * random.IntN(40))
		time.Sleep([]time.Duration{10 * time.Millisecond, time.Second, 8 * time.Second, 55 * time.Second}[random.IntN(4)])
	}

	time.Sleep(6 * time.Minute)
	for _, p := range pods {
		require.ErrorIs(d.t, p.stop(), context.Canceled, p.id)
	}
	d.requireExact(restored)
}

// An unclean election loses the offsets from 50 on, and 100 new records follow.
func TestInboxSkipsNothingAfterATruncation(t *testing.T) {
	for name, meanwhile := range map[string]func(*inboxDay, *dayPod) (restart bool){
		"running": func(*inboxDay, *dayPod) bool { return false },
		"stopped": func(_ *inboxDay, p *dayPod) bool { _ = p.stop(); return true },
		"killed before any commit": func(d *inboxDay, p *dayPod) bool {
			p.kill()
			return true
		},
		"stopped, with the tables of v0.8.0": func(d *inboxDay, p *dayPod) bool {
			_ = p.stop()
			d.exec(`DELETE FROM ottla_journal_position WHERE part < -1`)
			return true
		},
	} {
		t.Run(name, func(t *testing.T) {
			onInboxDay(t, func(t *testing.T, d *inboxDay) {
				if strings.HasPrefix(name, "killed") {
					d.k.Inject(fault.On(wire.KeyOffsetCommit).Client("pod-1").Hang())
				}
				d.send(50)
				d.beginLoss()
				d.send(50)
				p := d.start(0)
				time.Sleep(time.Minute)
				restart := meanwhile(d, p)
				d.truncate(100)
				if restart {
					d.start(0)
				}
				time.Sleep(2 * time.Minute)
				require.GreaterOrEqual(t, len(d.changes()), 200)
				d.requireExact(false)
			})
		})
	}
}

// The backup is at offset 100 of the old log, and the database was at offset 70 of the new one.
// The first record after the truncation comes before the quiet partition's check, and is below the confirmed position.
func TestATruncationAfterARestoreHidesNoLoss(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		d.start(10)
		d.send(20)
		time.Sleep(time.Second)
		restore := d.backUp()
		d.send(30)
		d.beginLoss()
		d.send(50)
		time.Sleep(15 * time.Second)
		require.Len(t, d.changes(), 100)

		d.send(1) // after the follower has left the ISR
		time.Sleep(time.Second)
		restore()
		require.NoError(t, d.k.Kill(t.Context(), d.holder))
		require.NoError(t, d.k.Restart(t.Context(), slices.DeleteFunc(d.k.Stopped(), func(id int32) bool { return id == d.holder })...))
		d.send(5)
		time.Sleep(3 * time.Minute)
		d.requireExact(true)
	})
}

func TestInboxAfterARestoreAcrossATruncation(t *testing.T) {
	for _, then := range []string{"a record", "nothing", "a restart"} {
		t.Run(then, func(t *testing.T) {
			onInboxDay(t, func(t *testing.T, d *inboxDay) {
				d.send(50)
				d.beginLoss()
				d.send(50)
				p := d.start(10)
				time.Sleep(time.Minute)
				restore := d.backUp()
				d.truncate(20)
				time.Sleep(time.Minute)

				if then == "a restart" {
					_ = p.stop()
				}
				switch restore(); then {
				case "a record":
					d.send(1)
				case "a restart":
					d.start(10)
				}
				time.Sleep(3 * time.Minute)
				d.requireExact(true)
			})
		})
	}
}

// The check of a quiet partition needs the metadata of its topic before it can go back.
func TestARecordThatArrivesDuringTheQuietCheckHidesNoLoss(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		d.start(0)
		d.send(10)
		time.Sleep(10 * time.Second)
		restore := d.backUp()
		d.send(10)
		time.Sleep(10 * time.Second)
		var once sync.Once
		checks := make(chan struct{})
		d.k.Inject(fault.ListOffsets().Client("pod-1").OnArrival(func(fault.Point) { once.Do(func() { close(checks) }) }).Delay(5 * time.Second))
		restore()

		<-checks
		d.send(1)
		time.Sleep(time.Minute)
		require.Equal(t, between(0, 21), d.changes())
	})
}

// Run would set the bad record aside here.
func TestNoRecordOvertakesAFailingOneInAFullBuffer(t *testing.T) {
	for _, batch := range []int{0, 100} {
		onInboxDay(t, func(t *testing.T, d *inboxDay) {
			d.isBad = func(n int) bool { return n == 3 }
			d.send(2500)
			d.start(batch, consumer.DeadLetter("dead"), consumer.Attempts(2), consumer.RetryBackoff(time.Minute))
			time.Sleep(30 * time.Second)
			require.Equal(t, between(0, 3), d.changes())
			g, err := d.k.Group(t.Context(), "billing")
			require.NoError(t, err)
			require.EqualValues(t, 3, g.Offsets[0].Offset)
			require.True(t, strings.HasPrefix(g.Offsets[0].Metadata, "ottla.inbox1="), "it has no list")

			time.Sleep(time.Minute)
			d.requireExact(false)
		})
	}
}

func TestInboxWaitsForItsDatabase(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		p := d.start(0, consumer.DeadLetter("dead"))
		d.send(5)
		time.Sleep(10 * time.Second)
		d.exec(`ALTER TABLE ottla_journal_position RENAME TO away`)
		d.send(5)
		time.Sleep(6 * time.Minute)
		d.exec(`ALTER TABLE away RENAME TO ottla_journal_position`)
		time.Sleep(time.Minute)
		require.ErrorIs(t, p.stop(), context.Canceled)
		d.requireExact(false)
	})
}

func TestADeadLetterOfTheInboxWaitsForItsTableAndHasAnySize(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		d.isBad = func(n int) bool { return n == 0 || n == 2 } // the large record counts as 0
		d.sent = 1
		d.send(3)
		d.exec(`CREATE TRIGGER full BEFORE INSERT ON ottla_outbox BEGIN SELECT RAISE(ABORT, 'no room'); END`)
		p := d.start(0, consumer.DeadLetter("dead"), consumer.Attempts(1), consumer.DeadLettersPerMinute(0))
		time.Sleep(6 * time.Minute)
		require.Equal(t, []int{1}, d.changes())
		d.exec(`DROP TRIGGER full`)

		large, err := producer.New(d.cl, producer.MaxRequestSize(5<<20))
		require.NoError(t, err)
		_, err = large.Send(t.Context(), producer.Record{Topic: "input", Value: make([]byte, 2<<20)})
		require.NoError(t, errors.Join(err, large.Close()))
		d.send(1)
		time.Sleep(time.Minute)
		require.ErrorIs(t, p.stop(), context.Canceled)
		require.Equal(t, []int{1, 3, 4}, d.changes())
		d.requireExact(false)
	})
}

func TestWithoutADeadLetterTopicABatchEndsAtItsBadRecord(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		d.isBad = func(n int) bool { return n == 37 }
		d.send(100)
		p := d.start(100)
		<-p.ended
		failed, ok := errors.AsType[*txn.HandlerError](p.err)
		require.True(t, ok, p.err)
		require.EqualValues(t, 37, failed.Offset)
		require.Equal(t, between(0, 37), d.changes())
	})
}

func TestInboxRefusesOptionsThatWouldBreakItsPromise(t *testing.T) {
	onInboxDay(t, func(t *testing.T, d *inboxDay) {
		for want, option := range map[string]consumer.RunOption{
			"SetAside":   consumer.SetAside(1 << 20),
			"RetryTopic": consumer.RetryTopic("retry", time.Minute),
			"Producer":   func(o *consumer.RunOptions) { o.Producer = new(producer.Producer) },
		} {
			p := d.start(0, option)
			<-p.ended
			require.ErrorContains(t, p.err, want)
		}
	})
}

// The sample is at offset 2 in epoch 0. That row is stale if a process of v0.8.0 has moved the position since.
func TestTheEpochOfAPositionCountsOnlyBesideItsOffset(t *testing.T) {
	sample := readFile(t, "testdata/inbox-epoch.sql")
	for moved, want := range map[int][]int{2: {2, 3, 4}, 4: {4}} {
		onInboxDay(t, func(t *testing.T, d *inboxDay) {
			d.send(2)
			require.NoError(t, d.k.AwaitISR(t.Context(), "input", 0))
			isr := d.k.InSync("input", 0)
			require.NoError(t, d.k.MoveLeader(t.Context(), "input", 0, isr[0]+isr[1]-d.k.Leader("input", 0)))
			d.send(3)
			rows := strings.ReplaceAll(sample, "dGhlLWlkLW9mLWEtdG9waQ", d.cl.Topology().Topic("input").ID.String())
			d.exec(rows + fmt.Sprint(`UPDATE ottla_journal_position SET next = `, moved, ` WHERE part = 0`))

			d.start(0)
			time.Sleep(time.Minute)
			require.Equal(t, want, d.changes())
			var written string
			require.NoError(t, d.db.QueryRow(`SELECT incarnation || ' ' || next FROM ottla_journal_position WHERE part = -2`).Scan(&written))
			require.Regexp(t, `^epoch1=[\w-]{22},1 5$`, written)
		})
	}
}
