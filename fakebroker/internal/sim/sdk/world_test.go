//go:build explore

package sdk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/journaldb"
)

// The clients' limits are a sixth of the defaults or so, because each virtual second of a cluster costs CPU.
const (
	requestTimeout  = 5 * sec
	apiTimeout      = 10 * sec
	deliveryTimeout = 15 * sec
	closeTimeout    = 8 * sec // below sessionTimeout, so that a member that did not leave is still there
	sessionTimeout  = 10 * sec
	maxPollInterval = 30 * sec
	fetchWait       = sec

	progressLimit = 90 * sec  // after the last disturbance, all work is done within this time
	commitLimit   = 120 * sec // a member repeats its commits, which also mends an older one that was applied late
	holdLimit     = 35 * sec  // a partition that stands still for longer needs a warning
	staleLimit    = 25 * sec  // Health may be this old, and sends may fail for so long after a disturbance
	lagLimit      = 15 * sec  // the lag may be this old
)

// finding is a check that failed.
type finding struct {
	check  string // such as "progress: stalled"
	cause  string // distinguishes findings of one check; contains no numbers
	detail string
}

func (f finding) kind() string { return strings.TrimSpace(f.check + " " + f.cause) }

// result is what one run of a program gave.
type result struct {
	*finding // nil if all checks passed
	trace    []string
	reached  map[string]int
	known    map[string]float64 // the known failures that have shown, by kind, with their highest values
}

// world is one run. One goroutine carries out the steps, ends the disturbances and runs the checks.
type world struct {
	setup
	program  program
	ctx      context.Context // ends with the first finding
	cancel   context.CancelFunc
	began    time.Time
	k        *fakebroker.Cluster
	database *journaldb.Database
	net      *network
	work     sync.WaitGroup // all goroutines of the program

	processes    [2]*process
	disturbances []*disturbance // under way, by their end
	ended        []*disturbance
	stepAt       time.Time // when the last step began
	nextWatch    time.Time
	stalled      bool                            // a known failure keeps records from their handlers
	closedAt     time.Time                       // when a step last closed a consumer
	cleanUntil   time.Time                       // the log cleaner has work until then
	redriven     int                             // so many dead letters were sent back
	expired      map[client.TopicPartition]int64 // the log starts of the retry topics
	goroutines   int                             // before the first client

	// mu guards the rest, and the marked fields of processes and readers. The SDK calls back with its own locks held, so
	// no goroutine calls the SDK with mu.
	mu            sync.Mutex
	result        result
	calm          bool // the steps are over: handlers are quick and do not fail
	taken         int  // steps
	wrongPassword bool
	input, output topic
	records       []*input
	sent          []*sent
	subscriptions map[string]*subscription
	tooLarge      int // batches that a broker has refused for their size
	transactions  int // under way; they have no records until their session is open
	runCalls      int // of the handler of Run
}

// run carries out a program in virtual time, and checks it.
func run(t *testing.T, p program) (r result) {
	p.Setup.DeadLetter = p.Setup.DeadLetter || p.Setup.shares() // Run needs it there
	w := &world{setup: p.Setup, program: p, subscriptions: map[string]*subscription{}}
	w.expired = map[client.TopicPartition]int64{}
	w.result.reached = map[string]int{}
	w.result.known = map[string]float64{}
	defer func() {
		// synctest panics if goroutines outlive the bubble.
		if e := recover(); e != nil && !strings.Contains(fmt.Sprint(e), "deadlock") {
			panic(e)
		} else if e != nil && w.result.finding == nil {
			w.result.finding = &finding{check: "bounds: goroutines outlive Close", detail: fmt.Sprint(e)}
		}
		r = w.result
	}()
	synctest.Test(t, func(*testing.T) {
		for range p.order {
			rand.Uint64() // "ottla test" starts each bubble with the same numbers, and its scheduler shares them
		}
		w.began = time.Now()
		w.ctx, w.cancel = context.WithCancel(context.Background())
		defer w.cancel()
		if !w.startCluster() {
			return
		}
		defer w.tearDown()
		w.reach("profile", w.Profile)
		checkTable, checkPrices := w.followInput(), w.followPrices()
		for _, s := range p.Steps {
			w.sleep(s.After)
			w.locked(func() { w.taken++ })
			w.take(s)
		}
		w.sleep(3 * sec) // slow handlers meet the effects of the last step, too
		for len(w.disturbances) > 0 && w.ok() {
			w.sleep(time.Until(w.disturbances[0].until))
		}
		for _, phase := range []func(){w.resumeWork, w.checkCaughtUp, w.checkProgress, checkTable, checkPrices,
			w.checkTruth, w.checkIdle, w.closeAfterQuietWeek, w.checkSafety} {
			if w.ok() {
				phase()
			}
		}
	})
	return r
}

func (w *world) take(s step) {
	a := actionNamed(s.Do)
	if !w.ok() || !a.fits(w.setup) {
		return
	}
	if s.How == "" && a.hows != nil {
		s.How = a.hows[0]
	}
	s, ok := w.supported(s)
	if !ok {
		return
	}
	s.After, w.stepAt = 0, time.Now()
	w.log("%s", literal(s))
	a.do(w, s)
}

// sleep lets time pass. Meanwhile it ends the disturbances that are due, and watches the clients each second.
func (w *world) sleep(d time.Duration) {
	for end := time.Now().Add(d); w.ok(); {
		for len(w.disturbances) > 0 && !time.Now().Before(w.disturbances[0].until) {
			w.end(w.disturbances[0])
		}
		if !time.Now().Before(w.nextWatch) {
			w.nextWatch = time.Now().Add(sec)
			w.clean()
			w.watch()
		}
		if !time.Now().Before(end) {
			return
		}
		next := []time.Time{end, w.nextWatch}
		if len(w.disturbances) > 0 {
			next = append(next, w.disturbances[0].until)
		}
		time.Sleep(time.Until(slices.MinFunc(next, time.Time.Compare)))
	}
}

func (w *world) plants(mistake string) bool { return w.program.mistake == mistake }

func (w *world) ok() bool { return w.ctx.Err() == nil }

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// fail ends the run. Only the first finding counts, because later ones follow from it.
func (w *world) fail(check, cause, format string, args ...any) {
	w.locked(func() { w.failLocked(check, cause, format, args...) })
}

func (w *world) failLocked(check, cause, format string, args ...any) {
	if w.ok() {
		w.result.finding = &finding{check, cause, strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")}
		w.logLocked("FAILED %s: %s", w.result.kind(), w.result.detail)
		w.cancel()
	}
}

// must fails the run if the explorer itself could not do something.
func (w *world) must(what string, err error) bool {
	if err != nil {
		w.fail("explorer: "+what, errorKind(err), "%v", err)
	}
	return err == nil
}

func (w *world) log(format string, args ...any) { w.locked(func() { w.logLocked(format, args...) }) }

func (w *world) logLocked(format string, args ...any) {
	if w.ok() {
		line := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")
		w.result.trace = append(w.result.trace, fmt.Sprintf("%8.3f %s", time.Since(w.began).Seconds(), line))
	}
}

// reach counts that a step had its effect, or that a check had something to look at.
func (w *world) reach(what ...string) {
	w.locked(func() { w.result.reached[strings.TrimSpace(strings.Join(what, " "))]++ })
}

// within reports whether f returns in time.
func within(d time.Duration, f func()) bool {
	done := make(chan struct{})
	go func() { defer close(done); f() }() // if f hangs, the bubble reports it
	select {
	case <-done:
		return true
	case <-time.After(d):
		return false
	}
}

// wait sleeps, and reports whether ctx lasted that long.
func wait(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	return ctx.Err() == nil
}

// tearDown ends whatever a finding has left running.
func (w *world) tearDown() {
	w.cancel()
	for _, p := range w.processes {
		if p != nil {
			_ = p.cl.Shutdown(w.ctx)
		}
	}
	_ = w.k.Kill(context.Background())
	_ = w.k.Close()
	within(time.Minute, w.work.Wait)
	_ = w.database.DB.Close()
	time.Sleep(time.Minute) // timers of closed clients run out
}
