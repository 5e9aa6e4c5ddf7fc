package liveness_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
	"github.com/ottla-kafka/ottla/wire"
)

const ms, sec = time.Millisecond, time.Second

func at(d time.Duration) time.Time { return time.Unix(1000, 0).Add(d) }

func TestWhenASilentConnectionIsSuspectAndLate(t *testing.T) {
	for name, c := range map[string]struct {
		conn          liveness.Conn
		suspect, late time.Duration
	}{
		"a quick broker":         {liveness.Conn{}, 100 * ms, sec},
		"a distant broker":       {liveness.Conn{RoundTrip: 100 * ms}, 400 * ms, 1200 * ms},
		"one very slow response": {liveness.Conn{Latency: time.Minute}, 16 * sec, 9 * sec},
		"a fetch that waits":     {liveness.Conn{HeldFor: 500 * ms}, 600 * ms, 1500 * ms},
		"bytes have arrived":     {liveness.Conn{ReadAt: at(5 * sec)}, 5100 * ms, 6 * sec},
		"a quota":                {liveness.Conn{MutedUntil: at(20 * sec)}, 20100 * ms, 21 * sec},
	} {
		c.conn.SentAt = at(0)
		assert.False(t, c.conn.Silence(at(c.suspect-ms)).Suspect(true), name)
		assert.True(t, c.conn.Silence(at(c.suspect)).Suspect(true), name)
		assert.False(t, c.conn.Silence(at(time.Hour)).Suspect(false), "%s, on a new connection", name)
		assert.Zero(t, c.conn.Silence(at(c.late)).LateFor(), name)
		assert.Positive(t, c.conn.Silence(at(c.late+ms)).LateFor(), name)
	}
}

func TestOnlyAMissedDeadlineReplacesAConnection(t *testing.T) {
	waiting := &core.Call{State: core.CallState{Unordered: true}}
	overdue := &core.Call{State: core.CallState{Unordered: true, Overdue: true}}
	assert.True(t, liveness.Replaceable([]*core.Call{waiting, overdue}))
	assert.False(t, liveness.Replaceable([]*core.Call{waiting}))
	assert.False(t, liveness.Replaceable([]*core.Call{overdue, {}}), "the second call depends on the order")
}

func TestFailedHandshakesAreFinalAtTheStartAndAfterTwoMinutes(t *testing.T) {
	var d liveness.Dials
	handshake := liveness.Failure{TLS: true}
	final, _ := d.Failed(at(0), handshake)
	assert.True(t, final, "no connection has worked, so a setting is wrong")

	d.Connected()
	for lasted := time.Duration(0); lasted <= 150*sec; lasted += 30 * sec {
		final, tryAll := d.Failed(at(lasted), handshake)
		assert.Equal(t, lasted >= 120*sec, final, "after %s", lasted)
		assert.Equal(t, lasted == 60*sec, tryAll, "after %s", lasted)
	}
	final, _ = d.Failed(at(160*sec), liveness.Failure{TLS: true, ForRecords: true})
	assert.False(t, final, "records wait for their delivery timeout")
	final, _ = d.Failed(at(time.Hour), handshake)
	assert.False(t, final, "a pause begins a new run")
}

func TestNoRequestThatListsOrDescribesIsForgotten(t *testing.T) {
	var others []wire.Key
	for key := range wire.Key(1000) {
		if name := key.String(); strings.Contains(name, "Describe") || strings.HasPrefix(name, "List") {
			assert.True(t, liveness.OnlyReads(key), "add %s to OnlyReads, if it changes nothing", name)
		} else if liveness.OnlyReads(key) {
			others = append(others, key)
		}
	}
	assert.ElementsMatch(t, others,
		[]wire.Key{wire.KeyApiVersions, wire.KeyMetadata, wire.KeyFindCoordinator, wire.KeyOffsetFetch, wire.KeyInitProducerId})
}

// A cluster that loses its controller too has a new leader after about eleven seconds.
func TestLookupsComeAtTheNearestTick(t *testing.T) {
	var ticks []int
	var start, last time.Time
	for tick := 2; tick <= 32; tick++ {
		lateFor := time.Duration(tick) * liveness.LateAfter
		now := start.Add(lateFor - time.Duration(tick%2)*time.Millisecond) // a real ticker is not exact
		if liveness.LookupDue(now, last, lateFor) {
			ticks, last = append(ticks, tick), now
		}
	}
	assert.Equal(t, []int{2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 16, 18, 20, 22, 24, 27, 30}, ticks)
}
