package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Processes that share a name die, are suspended and lose responses at every step. At the end the orders in the
// database and those in the topic are the same, in the same order for each key.
func TestDatabaseAndTopicAreEqualAfterCrashes(t *testing.T) {
	for name, way := range map[string]way{
		"Do":      {},
		"Commit":  {given: 2},
		"both":    {given: 1},
		"cut off": {given: 1, cutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, seed := range wiretest.Seeds(t, 3) {
				if diff := play(t, seed, "", way); diff != "" {
					t.Fatalf("seed %d: %s", seed, diff)
				}
			}
		})
	}
}

// way is how the processes use the journal.
type way struct {
	given  int  // of two orders, how many have a transaction that the program begins
	cutOff bool // the processes have ConnectInBackground, and each loses Kafka from time to time

	event     func(*world) // happens to the database meanwhile
	steady    bool         // the processes keep running, without faults
	clock     bool         // they have NumberFromClock
	onlyUsage bool         // they may not set the sequence

	oneSender int  // of two processes, how many have OneSender
	spread    bool // orders have pauses between them, so that some process is quiet
}

// safeguards have the first seed of those that need them.
var safeguards = map[string]uint64{"generation": 30, "second look": 18, "witness": 6, "lock of the look-up": 12, "wait for open numbers": 0, "older rows of other members": 0}

// Without any one of its safeguards the journal loses, repeats or reorders records.
func TestEveryGuardIsNeeded(t *testing.T) {
	wiretest.LongTest(t)
	for safeguard, first := range safeguards {
		t.Run(safeguard, func(t *testing.T) {
			for seed := first; seed < first+1000; seed++ {
				if diff := play(t, seed, safeguard, way{}); diff != "" {
					t.Logf("seed %d: %s", seed, diff)
					return
				}
			}
			t.Fatal("nothing goes wrong without it")
		})
	}
}

const (
	lease    = 2 * time.Second
	handlers = 3
	perLife  = 12
)

// play is one history. It returns the first difference.
func play(t *testing.T, seed uint64, without string, way way) (diff string) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{way: way, rnd: rand.New(rand.NewPCG(seed, 1)), db: newMemory(lease/2, without), topic: newTopic(without), without: without, promised: map[string]bool{}, calm: 4}
		if without != "" {
			w.calm = 1 // so that it shows soon
		}
		var all sync.WaitGroup
		if way.event != nil {
			all.Go(func() { way.event(w) })
		}
		for range 3 {
			all.Go(func() {
				if way.steady {
					w.live(2*perLife, false)
					return
				}
				for range 3 {
					w.live(perLife, true)
				}
			})
		}
		all.Wait()
		w.live(1, false) // who comes last cleans up
		diff = w.compare()
	})
	return diff
}

// world is what the processes share.
type world struct {
	way
	without string
	calm    int // how rare trouble is
	db      *memory
	topic   *topic

	mu       sync.Mutex
	rnd      *rand.Rand
	count    int
	early    []string        // orders that were not in the topic when Do has returned nil
	promised map[string]bool // what Do has said of an order: true for committed, false for neither
}

func (w *world) draw(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rnd.IntN(n)
}

// live is the life of a process: it makes orders, until it has enough, or dies.
func (w *world) live(orders int, faults bool) {
	p := &process{w: w, died: make(chan struct{}), faults: faults}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := DefaultConfig()
	cfg.Lease, cfg.closeTimeout = lease, 2*lease
	cfg.background, cfg.fromClock = w.cutOff, w.clock
	cfg.oneSender = w.oneSender == 2 || (w.oneSender == 1 && w.draw(2) == 0)
	j, err := open(ctx, view{w.db, p}.backend(), p, "orders", cfg, slog.New(slog.DiscardHandler), w.without == "wait for open numbers")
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
			for range orders {
				if w.order(ctx, j); p.gone() {
					return
				}
			}
		})
	}
	busy.Wait()
	for !faults && ctx.Err() == nil { // the last one waits until everything is sent
		time.Sleep(lease)
		w.db.mu.Lock()
		left := len(w.db.rows)
		w.db.mu.Unlock()
		if left == 0 {
			return
		}
	}
}

func (w *world) order(ctx context.Context, j *Journal) {
	w.mu.Lock()
	w.count++
	key, value := fmt.Sprint("k", w.rnd.IntN(4)), fmt.Sprint(w.count)
	given := w.count%2 < w.given
	var opts []DoOption
	if (w.cutOff || w.spread) && w.count%3 > 0 {
		opts = append(opts, NoWait())
	}
	w.mu.Unlock()
	if w.cutOff { // so that orders arrive during a handover
		time.Sleep(time.Duration(w.draw(int(lease / 4))))
	}

	if w.spread {
		time.Sleep(time.Duration(w.draw(int(lease / 20))))
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := commitOrder(ctx, j, producer.Record{Topic: "orders", Key: []byte(key), Value: []byte(value)}, given, opts)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !errors.Is(err, ErrOutcomeUnknown) {
		w.promised[value] = err == nil || errors.Is(err, ErrPending)
	}
	if err == nil && opts == nil && !slices.Contains(w.topic.values(key), value) {
		w.early = append(w.early, value)
	}
}

func commitOrder(ctx context.Context, j *Journal, r producer.Record, given bool, opts []DoOption) error {
	if !given {
		return j.Do(ctx, func(ctx context.Context, tx *Tx) error {
			if err := tx.t.(*memoryTx).put(string(r.Key), string(r.Value)); err != nil {
				return err
			}
			return tx.Submit(r)
		}, opts...)
	}
	t, err := j.db.begin(ctx)
	if err == nil {
		err = t.(*memoryTx).put(string(r.Key), string(r.Value))
	}
	if err != nil {
		return errors.Join(err, t.Rollback())
	}
	return j.commitGiven(ctx, t, []producer.Record{r}, opts...)
}

// compare returns the first difference between the database, the topic and what Do has said.
func (w *world) compare() string {
	if early := w.db.later(w.early); len(early) > 0 {
		return fmt.Sprintf("Do has returned nil for orders %v before they were in the topic", early)
	}
	committed := map[string]bool{}
	for _, key := range slices.Sorted(maps.Keys(w.db.orders)) {
		sent := w.db.once(w.db.later(w.topic.values(key)))
		if key != "" && !slices.Equal(w.db.orders[key], sent) {
			return fmt.Sprintf("%s: database %v, topic %v", key, w.db.orders[key], sent)
		}
		for _, v := range w.db.orders[key] {
			committed[v] = true
		}
	}
	for _, v := range w.db.later(slices.Sorted(maps.Keys(w.promised))) {
		if w.promised[v] != committed[v] {
			return fmt.Sprintf("order %s: Do has said committed %v, and it is %v", v, w.promised[v], committed[v])
		}
	}
	return ""
}

var (
	errDead       = errors.New("this process is dead")
	errNoResponse = errors.New("the connection is gone, and no response came")
)

// process is one of those who share the name.
type process struct {
	w      *world
	faults bool
	died   chan struct{}
	calls  atomic.Int64

	poolWait atomic.Int64 // the time.Duration that each call waits for a connection

	mu    sync.Mutex
	dead  bool
	until time.Time // it stands still
	away  time.Time // until then it does not reach Kafka
}

func (p *process) gone() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}

// chance returns 0 to n-1, and -1 without faults.
func (p *process) chance(n int) int {
	if !p.faults {
		return -1
	}
	return p.w.draw(n)
}

func (p *process) upTo(d time.Duration) time.Duration { return time.Duration(p.w.draw(int(d))) }

// call sends a request to a server, where f serves it. The process may die or be suspended before and after it.
func (p *process) call(ctx context.Context, f func() error) error {
	p.calls.Add(1)
	if d := time.Duration(p.poolWait.Load()); d > 0 && wait.Sleep(ctx, d) != nil {
		return context.Cause(ctx)
	}
	if err := p.moment(ctx); err != nil {
		return err
	}
	time.Sleep(p.upTo(time.Millisecond))
	err := f()
	if p.chance(200) == 0 {
		err = errNoResponse
	}
	time.Sleep(p.upTo(time.Millisecond))
	return errors.Join(err, p.moment(ctx))
}

// callKafka is call, but waits while the process is cut off.
func (p *process) callKafka(ctx context.Context, f func() error) error {
	p.mu.Lock()
	if p.w.cutOff && time.Now().After(p.away) && p.chance(20) == 0 {
		p.away = time.Now().Add(p.upTo(5 * lease))
	}
	pause := time.Until(p.away)
	p.mu.Unlock()
	if pause > 0 {
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
	return p.call(ctx, f)
}

// stand makes the process stand still.
func (p *process) stand(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Now().Add(d)
}

// moment is one at which a process may die or stand still.
func (p *process) moment(ctx context.Context) error {
	p.mu.Lock()
	switch p.chance(150 * p.w.calm) {
	case 0:
		p.dead = true
	case 1:
		p.until = time.Now().Add(p.upTo(3 * lease))
	}
	dead, pause := p.dead, time.Until(p.until)
	p.mu.Unlock()
	if dead {
		return errDead
	}
	time.Sleep(pause)
	return context.Cause(ctx)
}
