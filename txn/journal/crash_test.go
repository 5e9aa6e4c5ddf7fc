package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Processes that share a name die, are suspended and lose responses at every step. Meanwhile the database goes back,
// topics reject records, and receipts are lost. At the end each order of the database is in the topic once, in the
// same order for each key.
func TestDatabaseAndTopicAreEqualAfterCrashes(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 16) {
		if diff := play(t, seed, ""); diff != "" {
			t.Fatalf("seed %d, %+v: %s", seed, wayOf(seed), diff)
		}
	}
}

// way is what happens in a history, besides the faults of the processes.
type way struct {
	restores bool // the database goes back
	rejects  bool // topics reject records for a while
	cutOff   bool // each process loses Kafka from time to time
	gaps     bool // receipts are deleted, alone or with their topic
}

func wayOf(seed uint64) way { return way{seed&1 > 0, seed&2 > 0, seed&4 > 0, seed&24 == 8} }

// Without any one of its safeguards the journal loses, repeats or reorders records.
func TestEveryGuardIsNeeded(t *testing.T) {
	wiretest.LongTest(t)
	for _, safeguard := range []string{"receipts", "position", "position of a retry", "position of a hold", "numbers at the commit",
		"locks of the floor", "era", "setting of a query", "held keys"} {
		t.Run(safeguard, func(t *testing.T) {
			for seed := range uint64(3000) {
				if (strings.HasPrefix(safeguard, "position of") || safeguard == "held keys") && !wayOf(seed).rejects {
					continue
				}
				if diff := play(t, seed, safeguard); diff != "" {
					t.Logf("seed %d: %s", seed, diff)
					return
				}
			}
			t.Fatal("nothing goes wrong without it")
		})
	}
}

const (
	testLease = 2 * time.Second
	handlers  = 3
	perLife   = 8
	keys      = 4
)

// play is one history. It returns the first difference.
func play(t *testing.T, seed uint64, without string) (diff string) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{way: wayOf(seed), rnd: rand.New(rand.NewPCG(seed, 1)), db: newMemory(without), promised: map[string]bool{},
			kafka: &cluster{without: without, rejects: map[string]bool{}}}
		w.calm, w.page = 1+w.draw(4), 1+w.draw(8)
		w.leaveFormerRows()

		over, end := context.WithCancel(t.Context())
		var lives, events sync.WaitGroup
		events.Go(func() { w.happen(over) })
		for range 3 {
			lives.Go(func() {
				for range 3 {
					w.live(perLife, true)
				}
			})
		}
		lives.Wait()
		end()
		events.Wait()
		w.live(1, false) // who comes last cleans up
		w.pending.Wait()
		diff = w.compare()
	})
	return diff
}

// world is what the processes share.
type world struct {
	way
	calm    int // how rare trouble is
	page    int // units that a read returns at most; 0 for the sender's limit
	db      *memory
	kafka   *cluster
	log     wiretest.Log
	pending sync.WaitGroup // see later

	mu       sync.Mutex
	rnd      *rand.Rand
	count    int
	early    []string        // orders that were not in the topic when Do has returned nil
	promised map[string]bool // what a call has said of an order: true for committed, false for neither
}

func (w *world) draw(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rnd.IntN(n)
}

func (w *world) later(d time.Duration, f func()) {
	w.pending.Go(func() {
		time.Sleep(d)
		f()
	})
}

// leaveFormerRows stores orders as an earlier release has.
func (w *world) leaveFormerRows() {
	for i := range w.draw(4) {
		r := producer.Record{Topic: "orders", Key: []byte("k0"), Value: fmt.Append(nil, "former ", i)}
		w.db.former = append(w.db.former, saved{n: formerNumbers + int64(i),
			row: row{id: sending.ID{15: byte(i)}, keys: appendKey(nil, &r), records: appendRecord(nil, r)}})
		w.db.orders["k0"], w.db.ever[string(r.Value)] = append(w.db.orders["k0"], string(r.Value)), true
	}
}

var rejecting = []string{"missing", "denied", "small"}

// happen makes the events of the way until over ends. Afterwards no topic rejects records.
func (w *world) happen(over context.Context) {
	backups := []tables{w.db.backup()}
	for over.Err() == nil {
		rest(over, time.Duration(w.draw(int(testLease/8))), nil)
		switch event := w.draw(12); {
		case event < 4:
			backups = append(backups, w.db.backup())
		case event < 6 && w.restores: // mostly a replica that lags a little
			at := max(len(backups)-1-w.draw(2)*w.draw(len(backups)), 0)
			if w.gaps && backups[at].bookmark.next == 0 { // it has never seen the topic, so nothing could show a loss
				continue
			}
			backups = backups[:at+1]
			w.db.restore(backups[at])
		case event == 6 && w.gaps:
			w.kafka.loseReceipts(w.draw(2) == 0)
		case event > 6 && w.rejects:
			w.kafka.reject(rejecting[w.draw(len(rejecting))], w.draw(3) > 0)
		}
	}
	for _, topic := range rejecting {
		w.kafka.reject(topic, false)
	}
}

// live is the life of a process: it makes orders, until it has enough, or dies.
func (w *world) live(orders int, faults bool) {
	p := &process{w: w, faults: faults}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cfg := Config{Lease: testLease, closeTimeout: 2 * testLease}
	j, err := open(ctx, view{w.db, p}.database(), brokersOf{w.kafka, p}, "orders", cfg, w.log.Logger(slog.LevelWarn))
	if err != nil {
		return
	}
	defer func() {
		if w.draw(2) == 0 && faults && !p.gone() {
			_ = j.Close()
		}
		j.abandon()
	}()
	var busy sync.WaitGroup
	for range handlers {
		busy.Go(func() {
			for i := 0; i < orders && !p.gone(); i++ {
				time.Sleep(time.Duration(w.draw(3) * w.draw(int(testLease/20))))
				w.order(ctx, j)
			}
		})
	}
	busy.Wait()
	for !faults && ctx.Err() == nil { // the last one waits until everything is sent, also after late statements
		if time.Sleep(testLease); w.db.waiting() == 0 {
			return
		}
	}
}

func (w *world) order(ctx context.Context, j *Journal) {
	w.mu.Lock()
	w.count++
	key, value := fmt.Sprint("k", w.rnd.IntN(keys)), fmt.Sprint(w.count)
	w.mu.Unlock()
	records := []producer.Record{{Topic: "orders", Key: []byte(key), Value: []byte(value)}}
	if w.rejects && w.draw(6) == 0 {
		records = append(records, producer.Record{Topic: rejecting[w.draw(len(rejecting))], Value: []byte(value)})
	}
	var opts []DoOption
	if w.draw(3) > 0 {
		opts = append(opts, NoWait())
	}

	ctx, cancel := context.WithTimeout(ctx, testLease)
	defer cancel()
	var err error
	switch w.draw(4) {
	case 0:
		err = commitOrder(ctx, j, records, opts)
	case 1:
		opts, err = []DoOption{NoWait()}, addOrder(ctx, j, records)
	default:
		err = j.Do(ctx, func(ctx context.Context, tx *Tx) error { return w.writeOrder(ctx, tx, records) }, opts...)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if !errors.Is(err, ErrOutcomeUnknown) {
		w.promised[value] = err == nil || errors.Is(err, ErrPending)
	}
	if err == nil && opts == nil && !slices.Contains(w.kafka.values(key), value) {
		w.early = append(w.early, value)
	}
}

func put(t transaction, r producer.Record) error {
	return t.(*memoryTx).put(string(r.Key), string(r.Value))
}

func commitOrder(ctx context.Context, j *Journal, records []producer.Record, opts []DoOption) error {
	t, err := j.db.begin(ctx)
	if err == nil {
		err = put(t, records[0])
	}
	if err != nil {
		return errors.Join(err, t.Rollback())
	}
	return j.commitGiven(ctx, t, 0, records, opts...)
}

// addOrder adds the records before it locks their key.
func addOrder(ctx context.Context, j *Journal, records []producer.Record) error {
	t, err := j.db.begin(ctx)
	if err == nil {
		err = j.add(ctx, t, 0, records)
	}
	if err == nil {
		err = put(t, records[0])
	}
	if err != nil {
		return errors.Join(err, t.Rollback())
	}
	return commitAlone(t)
}

// writeOrder submits before or after the lock, and among open rows. Savepoints that the journal does not see take back
// other records, or nothing.
func (w *world) writeOrder(ctx context.Context, tx *Tx, records []producer.Record) error {
	t := tx.t.(*memoryTx)
	submit := func(records ...producer.Record) error {
		switch w.draw(6) {
		case 0: // as pgxjournal does
			defer tx.occupy()()
		case 1:
			if tx.Tx == nil {
				db := sql.OpenDB(stdConn{t: t})
				context.AfterFunc(tx.life, func() { db.Close() })
				if tx.Tx, _ = db.BeginTx(tx.life, nil); tx.Tx == nil {
					return context.Cause(tx.life)
				}
			}
			rows, err := tx.QueryContext(context.WithoutCancel(ctx), "SELECT", "")
			if err != nil {
				return err
			}
			defer rows.Close()
		}
		return tx.Submit(records...)
	}
	undo := func() error {
		t.setSavepoint()
		defer t.rollBackToSavepoint()
		return submit(producer.Record{Topic: "orders", Key: records[0].Key, Value: []byte("undone")})
	}

	steps := []func() error{func() error { return put(t, records[0]) }}
	for _, r := range records {
		steps = append(steps, func() error { return submit(r) })
	}
	if w.draw(3) == 0 {
		steps = append(steps, undo)
	}
	for len(steps) > 0 {
		at := w.draw(len(steps))
		if err := steps[at](); err != nil {
			return err
		}
		steps = slices.Delete(steps, at, at+1)
	}
	return nil
}

var mayRepeat = regexp.MustCompile(`may_repeat=(\d+)`)

// compare returns the first difference between the database, the topic and what the calls have said.
func (w *world) compare() string {
	if len(w.early) > 0 {
		return fmt.Sprintf("Do has returned nil for orders %v before they were in the topic", w.early)
	}
	for _, v := range slices.Sorted(maps.Keys(w.promised)) {
		if w.promised[v] != w.db.ever[v] {
			return fmt.Sprintf("order %s: its call has said committed %v, and it is %v", v, w.promised[v], w.db.ever[v])
		}
	}

	repeats := 0
	for k := range keys {
		key := fmt.Sprint("k", k)
		var sent []string // without those that the database has lost
		seen := map[string]bool{}
		for _, v := range w.kafka.values(key) {
			switch {
			case !w.db.ever[v]:
				return fmt.Sprintf("%s: the topic has %q, which was never committed", key, v)
			case seen[v]:
				repeats++
			case slices.Contains(w.db.orders[key], v):
				sent = append(sent, v)
			}
			seen[v] = true
		}
		if !slices.Equal(w.db.orders[key], sent) {
			return fmt.Sprintf("%s: database %v, topic %v", key, w.db.orders[key], sent)
		}
	}

	announced := 0
	for _, found := range mayRepeat.FindAllStringSubmatch(w.log.String(), -1) {
		n, _ := strconv.Atoi(found[1])
		announced += n
	}
	if repeats > announced || announced > 0 && !w.gaps {
		return fmt.Sprintf("%d orders are repeated, and the log has announced %d", repeats, announced)
	}
	return ""
}
