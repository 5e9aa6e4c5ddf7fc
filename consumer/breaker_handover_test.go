package consumer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// These tests are about the failed records that a new owner inherits. It skips the good ones between them.

type startsWorker func(*testing.T, *consumer.Consumer, *picky)

func withRun(opts ...consumer.RunOption) startsWorker {
	return func(t *testing.T, c *consumer.Consumer, w *picky) {
		running(t, c, w.handle, append(opts, toDeadTopic)...)
	}
}

// ownFor lets a new member work for a time.
func (tr *steadyLoad) ownFor(d time.Duration, start startsWorker, w *picky) {
	c := tr.fl.member(quiet)
	start(tr.fl.t, c, w)
	tr.flow(d, nil)
	require.NoError(tr.fl.t, c.Close())
}

// burst writes so many records in one second, and then leaves a rate of one record a second.
func (fl *fleet) burst(records int) *steadyLoad {
	tr := fl.steadyLoad(records, 0)
	tr.flow(time.Second, nil)
	tr.rate = 1
	return tr
}

func TestADeployAfterABurstDoesNotDelayItsDeadLetters(t *testing.T) {
	for name, of := range map[string]struct {
		start             startsWorker
		bad, formerOwners int
	}{
		"Run":                     {withRun(), 100, 1},
		"two deploys":             {withRun(), 100, 2},
		"SetAside":                {withRun(consumer.SetAside(1 << 20)), 100, 1},
		"a list without attempts": {withRun(), 1500, 1},
		"BatchErrors": {func(t *testing.T, c *consumer.Consumer, w *picky) {
			batching(t, c, w.nameBad, toDeadTopic)
		}, 100, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				records := 14 * of.bad
				w := &picky{isBad: func(i int) bool { return i < records && i%14 == 3 }}
				tr := fl.burst(records)
				for range of.formerOwners {
					tr.ownFor(5*time.Second, of.start, w)
				}
				require.Empty(t, fl.all("dead"))

				tr.ownFor(50*time.Second, of.start, w)
				require.Equal(t, of.bad, len(fl.all("dead")))
				waiting, repeats := w.state(tr.sent - 1)
				require.Zero(t, waiting+repeats)
			}, withDeadTopic)
		})
	}
}

func TestAnOutageAfterADeployOpensTheBreaker(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		tr := fl.burst(1400)
		tr.ownFor(5*time.Second, withRun(), &picky{isBad: func(i int) bool { return i < 1400 && i%14 == 3 }})
		tr.ownFor(80*time.Second, withRun(), &picky{isBad: func(int) bool { return true }})
		good := slices.DeleteFunc(fl.all("dead"), func(r consumer.Record) bool { return keyNumber(r) < 1400 })
		require.LessOrEqual(t, len(good), 10)
	}, withDeadTopic)
}

// The handler ignores every second record, so those succeed in the outage.
func TestDeploysInAnOutageKeepTheBreakerOpen(t *testing.T) {
	for name, start := range map[string]startsWorker{"Run": withRun(), "SetAside": withRun(consumer.SetAside(1 << 20))} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				const minutes = 4
				w, tr := &picky{isBad: func(i int) bool { return i%2 == 0 }}, fl.steadyLoad(10, 0)
				for range minutes {
					tr.ownFor(time.Minute, start, w)
				}
				require.LessOrEqual(t, len(fl.all("dead")), 10*minutes)
			}, withDeadTopic)
		})
	}
}

// The handler ignores the records after the burst, so those succeed in the outage.
func TestRecordsThatWereFinishedBeforeAnOutageCloseNoBreaker(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		w := &picky{isBad: func(i int) bool { return i == 0 || (i >= 3000 && i < 3300) }}
		tr := fl.burst(3300)
		tr.ownFor(5*time.Second, withRun(), w)
		tr.ownFor(50*time.Second, withRun(), w)
		require.LessOrEqual(t, len(fl.all("dead")), 10)
	}, withDeadTopic)
}

// One record of the batch is bad for the former owner. For the new one, all of them fail.
func TestAListExcusesNoFailureOfAWholeBatch(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		start := func(t *testing.T, c *consumer.Consumer, w *picky) {
			batching(t, c, w.handleBatch, toDeadTopic, consumer.Concurrency(2), consumer.BatchRecords(200))
		}
		tr := fl.burst(4000)
		tr.ownFor(5*time.Second, start, &picky{isBad: func(i int) bool { return i == 3 }})
		tr.ownFor(80*time.Second, start, &picky{isBad: func(i int) bool { return i < 4000 }})
		require.InDelta(t, 20, len(fl.all("dead")), 10, "ten open the breaker, and then ten in each minute")
	}, withDeadTopic)
}
