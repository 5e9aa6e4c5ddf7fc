package harness

import (
	"context"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// copies starts copies of a cluster, each in its own testing/synctest bubble.
type copies struct {
	like  fakebroker.Settings
	first moment
	test  *copiedTest
}

// moment is a snapshot of a cluster with its virtual time.
type moment struct {
	data  *fakebroker.Snapshot
	now   time.Time
	trace string // describes the crashes that led here
}

func copiesOf(t *testing.T, k *fakebroker.Cluster) (c copies) {
	t.Helper()
	c.test = &copiedTest{Quiet: days.Quiet{TB: t}}
	k.Fork(c.test, func(s *fakebroker.Settings) { c.like = *s })
	data, err := k.Snapshot(t.Context())
	if err != nil {
		t.Fatalf("%v", err)
	}
	c.first = moment{data: data, now: time.Now()}
	return c
}

// run calls f with a copy of the cluster as it was at a moment.
func (c *copies) run(t *testing.T, from moment, f func(ctx context.Context, k *fakebroker.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(from.now)) // the clock of a bubble starts in the year 2000
		f(t.Context(), startForOneRun(t, c.settings, fakebroker.From(from.data)))
	})
}

// startForOneRun starts a cluster that is killed when the test ends. That is faster than a clean stop.
func startForOneRun(t *testing.T, opts ...fakebroker.Option) *fakebroker.Cluster {
	k := fakebroker.Start(days.Quiet{TB: t}, opts...)
	t.Cleanup(func() { _ = k.Kill(context.Background()) })
	return k
}

// settings is an Option that copies the original cluster's settings, with one in-memory listener.
func (c *copies) settings(s *fakebroker.Settings) {
	*s = c.like
	s.Properties, s.Users = maps.Clone(s.Properties), maps.Clone(s.Users)
	for name, value := range map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", // fewer partitions start faster
	} {
		if _, set := s.Properties[name]; !set {
			s.Properties[name] = value
		}
	}
}

// runParallel calls f for 0 to n-1, on all processors. It skips the rest once the test has failed.
func runParallel(t *testing.T, n int, f func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() { // ends with the calls
			for i := int(next.Add(1)); i <= n && !t.Failed(); i = int(next.Add(1)) {
				f(i - 1)
			}
		})
	}
	workers.Wait()
}

// copiedTest keeps the original cluster from printing its report if a run has failed. It has seen nothing of that run.
type copiedTest struct {
	days.Quiet
	failed bool
}

// FailedOnCopy is for Cluster.Fork.
func (c *copiedTest) FailedOnCopy() bool { return c.failed }

// watch notes whether the test fails before done is called.
func (c *copiedTest) watch(t *testing.T) (done func()) {
	failedBefore := t.Failed()
	return func() { c.failed = t.Failed() && !failedBefore }
}
