//go:build explore

package crowd

import (
	"log/slog"
	"net/http"
	"regexp"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A world is a cluster and a client that many lives share.
type world struct {
	t      *testing.T
	k      *fakebroker.Cluster
	shared *client.Client
	tally  *tally
	ledger ledger
	own    map[string]string // the goroutines from before the first life

	registry http.RoundTripper // set by startRegistry
}

func newWorld(t *testing.T, c crowd) *world {
	fakebroker.CheckLeaks(t)
	opts := []fakebroker.Option{
		fakebroker.Config("group.streams.initial.rebalance.delay.ms", "0"),
	}
	for _, kind := range []string{"consumer", "share", "streams"} { // so that a group can rebalance within a life
		opts = append(opts, fakebroker.Properties(map[string]string{
			"group." + kind + ".assignment.interval.ms":    "0",
			"group." + kind + ".heartbeat.interval.ms":     "5",
			"group." + kind + ".min.heartbeat.interval.ms": "5",
		}))
	}
	for _, name := range names {
		opts = append(opts, fakebroker.Topic(name, partitions))
	}
	w := &world{t: t, k: fakebroker.Start(t, opts...), tally: &tally{}}
	w.shared = w.newClient(client.MemoryBudget(64 << 20))
	t.Cleanup(func() { assert.NoError(t, w.shared.Close()) })
	if c.prepare != nil {
		c.prepare(w)
	}
	w.own = goroutines()
	return w
}

// newClient returns a client whose timeouts cannot hide a call that hangs.
func (w *world) newClient(opts ...client.Option) *client.Client {
	cl, err := client.New(append([]client.Option{
		client.Cluster(w.k), client.Logger(slog.New(slog.DiscardHandler)), client.CloseTimeout(2 * hangsAfter),
		client.RetryBackoff(time.Millisecond, 10*time.Millisecond),
		client.ReconnectBackoff(time.Millisecond, 10*time.Millisecond),
	}, opts...)...)
	w.must(err)
	return cl
}

// must stops the process if the crowd's own setup fails. It may be called from any goroutine.
func (w *world) must(err error) {
	if err != nil {
		panic(err)
	}
}

// clientClosers are for a client that belongs to one life. The client's own crowd has the other methods.
var clientClosers = table[*client.Client]{closers: "Close Shutdown"}

// client returns the shared client, which is connected, or a new one, which the callers may close.
func (l *life) client() (*client.Client, subject) {
	if !oneIn(4) {
		return l.shared, subject{}
	}
	cl := l.newClient()
	l.atEnd(cl.Close)
	return cl, subject{calls: clientClosers.on(cl).calls}
}

// roleFrame matches the stack of a goroutine of a producer, a consumer or another user of a client.
var roleFrame = regexp.MustCompile(`ottla/(producer|consumer|groupmember|admin|txn)[./]`)

// goroutines returns all stacks, by goroutine.
func goroutines() map[string]string {
	found := map[string]string{}
	for stack := range strings.SplitSeq(stacks(), "\n\n") {
		id, _, _ := strings.Cut(stack, " [")
		found[id] = stack
	}
	return found
}

// checkLeaks checks C3 while the shared client is still open, because its Close would end what its users have left.
func (w *world) checkLeaks() {
	require.EventuallyWithT(w.t, func(t *assert.CollectT) {
		for id, stack := range goroutines() {
			if w.own[id] == "" && roleFrame.MatchString(stack) {
				t.Errorf("a goroutine is left:\n%s", stack)
			}
		}
		used, _ := seam.BudgetOf(w.shared).Used()
		assert.Zero(t, used, "bytes of the memory budget")
	}, hangsAfter, 5*time.Millisecond)
}

func stacks() string {
	var all strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&all, 2) // a Builder does not fail
	return all.String()
}
