package consumer_test

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A day is traffic with trouble, for a worker with DeadLetter whose errors have no mark. Its topic has three partitions.
// Each record has its number as its value.
type day struct {
	rate    int // records a second; 30 if it is zero
	keys    int // over which the records are spread; each has its own if it is zero
	backlog int // records that wait at the start
	lasts   time.Duration

	isBad    func(n int) bool                               // the record always fails; may be nil
	isDown   func(r consumer.Record, at time.Duration) bool // a call for a good record fails; may be nil
	restarts []time.Duration
	way      string // "batches", "share", or "" for Run

	// The bounds: how many good records become dead letters, and how long any other good record waits.
	mostLost int
	mostWait time.Duration
}

// The trouble of most days begins after a minute.
const calm = time.Minute

func valueNumber(r consumer.Record) int {
	n, _ := strconv.Atoi(string(r.Value))
	return n
}

// inShare picks that share of the numbers, without a pattern.
func inShare(share float64, n int) bool {
	return float64(crc32.ChecksumIEEE(fmt.Appendf(nil, "%x", uint64(n)*0x9E3779B97F4A7C15))) < share*(1<<32)
}

// badFor makes a share of the records bad for some time, at 30 records a second.
func badFor(d time.Duration, share float64) func(int) bool {
	return func(n int) bool {
		sent := time.Duration(n) * time.Second / 30
		return sent >= calm && sent < calm+d && inShare(share, n)
	}
}

// outageOf is an outage for a handler that ignores so many of each 20 records.
func outageOf(d time.Duration, ignored int) func(consumer.Record, time.Duration) bool {
	return func(r consumer.Record, at time.Duration) bool {
		return at >= calm && at < calm+d && valueNumber(r)*7%20 >= ignored
	}
}

// limitedTo is a service that takes so many calls in each second.
func limitedTo(calls int) func(consumer.Record, time.Duration) bool {
	made := map[time.Duration]int{}
	return func(_ consumer.Record, at time.Duration) bool {
		made[at/time.Second]++
		return made[at/time.Second] > calls
	}
}

func TestTheDaysOfTheBreaker(t *testing.T) {
	wiretest.LongTest(t)
	const s, m = time.Second, time.Minute
	inARow := func(from int) func(int) bool { return func(n int) bool { return n >= from && n < from+300 } }
	ofOneTenant := func(r consumer.Record, at time.Duration) bool {
		return valueNumber(r)%20 == 3 && outageOf(5*m, 0)(r, at)
	}
	ofOnePartition := func(r consumer.Record, at time.Duration) bool { return r.Partition == 1 && outageOf(5*m, 0)(r, at) }
	days := map[string]day{
		"0.01 % bad":              {rate: 300, keys: 1009, lasts: 4 * m, isBad: oneIn(10_000), mostWait: 40 * s},
		"1 % bad":                 {keys: 499, lasts: 11 * m, isBad: badFor(10*m, 0.01), mostWait: 40 * s},
		"5 % bad":                 {keys: 701, lasts: 11 * m, isBad: badFor(10*m, 0.05), mostWait: 40 * s},
		"2 % bad, BatchErrors":    {lasts: 11 * m, isBad: badFor(10*m, 0.02), way: "batches", mostWait: 40 * s},
		"2 % bad, a share group":  {lasts: 11 * m, isBad: badFor(10*m, 0.02), way: "share", mostWait: 40 * s},
		"12 % bad":                {keys: 1009, lasts: 17 * m, isBad: badFor(10*m, 0.12), mostWait: 630 * s},
		"20 % bad":                {keys: 1009, lasts: 18 * m, isBad: badFor(10*m, 0.2), mostWait: 11 * m},
		"60 % bad":                {keys: 1009, lasts: 22 * m, isBad: badFor(10*m, 0.6), mostWait: 11 * m},
		"300 bad in a row":        {keys: 1511, lasts: 5 * m, isBad: inARow(1800), mostWait: 97 * s},
		"the same, a quiet topic": {rate: 1, keys: 601, backlog: 300, lasts: 12 * m, isBad: inARow(0), mostWait: 624 * s},
		"20 % bad, two restarts": {keys: 1009, lasts: 34 * m, isBad: badFor(10*m, 0.2), restarts: []time.Duration{8 * m, 16 * m},
			mostWait: 26 * m},

		"an outage of a minute":   {lasts: 3 * m, isDown: outageOf(m, 0), mostLost: 10, mostWait: m + 10*s},
		"an outage of 10 minutes": {lasts: 12 * m, isDown: outageOf(10*m, 0), mostLost: 100, mostWait: 10*m + 10*s},
		"an outage of an hour":    {lasts: 62 * m, isDown: outageOf(60*m, 0), mostLost: 600, mostWait: 60*m + 10*s},
		"an outage of 70 minutes, one restart": {lasts: 72 * m, isDown: outageOf(70*m, 0), restarts: []time.Duration{35 * m},
			mostLost: 701, mostWait: 70*m + 10*s},
		"an outage, half ignored": {lasts: 7 * m, isDown: outageOf(5*m, 10), mostLost: 50, mostWait: 5*m + 10*s},
		"an outage, half ignored, four restarts": {lasts: 7 * m, isDown: outageOf(5*m, 10),
			restarts: []time.Duration{2 * m, 3 * m, 4 * m, 5 * m}, mostLost: 50, mostWait: 5*m + 10*s},
		"an outage, 80 % ignored":  {lasts: 7 * m, isDown: outageOf(5*m, 16), mostLost: 50, mostWait: 5*m + 10*s},
		"an outage, 95 % ignored":  {lasts: 7 * m, isDown: outageOf(5*m, 19), mostLost: 420, mostWait: 100 * s},
		"one tenant of 20 is down": {lasts: 7 * m, isDown: ofOneTenant, mostLost: 420, mostWait: 100 * s},

		// After ten minutes, the rule gives up each record that fails. So only the wait is a real bound.
		"an outage of 20 minutes, half ignored": {keys: 1009, lasts: 22 * m, isDown: outageOf(20*m, 10), mostLost: 18_000, mostWait: 11 * m},
		"one partition's database is down":      {lasts: 7 * m, isDown: ofOnePartition, mostLost: 50, mostWait: 5*m + 10*s},

		"a backlog meets a rate limit": {rate: 1, backlog: 9000, lasts: 6 * m, isDown: limitedTo(47), mostLost: 42, mostWait: 246 * s},
		"a release fails at everything, after bad records": {lasts: 6 * m, isBad: badFor(m, 0.05),
			isDown:   func(_ consumer.Record, at time.Duration) bool { return at >= 2*m && at < 4*m },
			restarts: []time.Duration{2 * m, 4 * m}, mostLost: 22, mostWait: 156 * s},
	}
	quick := []string{"5 % bad", "300 bad in a row", "an outage of a minute", "an outage, 80 % ignored", "an outage, half ignored, four restarts"}
	for name, d := range wiretest.QuickCases(t, days, quick...) {
		t.Run(name, func(t *testing.T) { withFleet(t, 3, d.run, withDeadTopic) })
	}
}

func (d day) run(t *testing.T, fl *fleet) {
	var mu sync.Mutex
	began, waits := time.Now(), map[int]time.Duration{}
	isBad := func(n int) bool { return d.isBad != nil && d.isBad(n) }
	handle := func(_ context.Context, r consumer.Record) error {
		mu.Lock()
		defer mu.Unlock()
		n := valueNumber(r)
		if isBad(n) || (d.isDown != nil && d.isDown(r, time.Since(began))) {
			return errWrite
		}
		waits[n] = cmp.Or(waits[n], time.Since(r.Timestamp)+1)
		return nil
	}

	p, err := producer.New(fl.cl)
	require.NoError(t, err)
	defer p.Close()
	sent := 0
	send := func(records int) {
		for range records {
			submit(t, p, producer.Record{Topic: "orders", Key: fmt.Append(nil, sent%cmp.Or(d.keys, math.MaxInt)), Value: fmt.Append(nil, sent)})
			sent++
		}
	}
	send(d.backlog)
	for _, until := range append(d.restarts, d.lasts) {
		c := d.start(t, fl, handle)
		for ; time.Since(began) < until; time.Sleep(time.Second) {
			send(cmp.Or(d.rate, 30))
		}
		if until == d.lasts {
			time.Sleep(40 * time.Second) // for the attempts of the last records
		}
		require.NoError(t, c.Close())
	}

	lost, dead := 0, map[int]bool{}
	for _, r := range fl.all("dead") {
		dead[valueNumber(r)] = true
	}
	var longest time.Duration
	for n := range sent {
		require.NotEqual(t, dead[n], waits[n] > 0, "record %d must be either done or a dead letter", n)
		longest = max(longest, waits[n])
		if dead[n] && !isBad(n) {
			lost++
		}
	}
	t.Logf("%d good dead letters of %d; the longest wait is %s", lost, len(dead), longest.Round(time.Second))
	require.LessOrEqual(t, lost, d.mostLost)
	require.LessOrEqual(t, longest, d.mostWait)
}

func (d day) start(t *testing.T, fl *fleet, handle consumer.Handler) (c *consumer.Consumer) {
	switch d.way {
	case "share":
		cl, err := client.New(client.Cluster(fl.k))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, cl.Close()) })
		c = sharer(t, cl)
		running(t, c, handle, toDeadTopic)
	case "batches":
		c = fl.member(quiet)
		batching(t, c, inBatches(handle), toDeadTopic)
	default:
		c = fl.member(quiet)
		running(t, c, handle, toDeadTopic)
	}
	return c
}

func TestAJobWithBadRecordsEndsAfterARestart(t *testing.T) {
	wiretest.LongTest(t)
	for name, of := range map[string]struct {
		bad           float64
		restart, most time.Duration
	}{
		"3 % bad":                {0.03, 15 * time.Second, 48 * time.Second},
		"20 % bad":               {0.2, 15 * time.Second, 13 * time.Minute},
		"20 % bad, a later stop": {0.2, 2 * time.Minute, 15 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				const records = 6000
				fl.burst(records)
				w, began := &picky{isBad: func(n int) bool { return inShare(of.bad, n) }}, time.Now()
				job := func(limit time.Duration) error {
					c := fl.member(quiet, consumer.UntilEnd())
					defer func() { require.NoError(t, c.Close()) }()
					return c.Run(within(t, limit), w.handle, toDeadTopic)
				}
				require.ErrorIs(t, job(of.restart), context.DeadlineExceeded)
				require.NoError(t, job(time.Hour))
				t.Logf("it ends after %s", time.Since(began))
				require.LessOrEqual(t, time.Since(began), of.most)
				require.Len(t, fl.all("dead"), records-len(w.done))
				waiting, _ := w.state(records)
				require.Zero(t, waiting)
			}, fakebroker.Topic("dead", 1))
		})
	}
}
