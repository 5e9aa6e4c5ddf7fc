//go:build explore

package explore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// reachesAll is a number of seeds that reach each operator and each trouble.
const reachesAll = 1000

func TestApplications(t *testing.T) {
	var mu sync.Mutex
	reached := map[string]int{}
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 20, 60))
	t.Run("seed", func(t *testing.T) {
		for _, seed := range seeds {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := draw(seed, time.Now())
					t.Logf("%d partitions: %s", s.partitions, strings.Join(s.names(), ", "))
					outcome := newLife(t, s).run()
					mu.Lock()
					defer mu.Unlock()
					for _, name := range append(s.names(), outcome) {
						reached[name]++
					}
				})
			})
		}
	})
	t.Log("reached:", reached)
	if len(seeds) >= reachesAll {
		for _, op := range operators {
			require.Positive(t, reached[op.name], op.name)
		}
		for _, trouble := range slices.Concat(troubles, realInputs, freeTroubles, lateInputs) {
			require.Positive(t, reached[trouble.name], trouble.name)
		}
	}
}

// catchUp is how long an application may take after the last trouble. A dead member's session lasts 45 s.
const catchUp = 3 * time.Minute

func (l *life) run() (outcome string) {
	l.t.Cleanup(func() {
		if l.t.Failed() {
			l.t.Log("the log:\n" + l.log.String())
		}
	})
	l.pass(0)
	for _, t := range l.troubles {
		if t.before != nil {
			t.before(l)
		}
	}
	l.launch()
	for _, t := range l.troubles {
		if t.strike != nil {
			l.pass(time.Second + millis(l.Int64N(8000)))
			t.strike(l)
		}
	}
	l.settle()
	for _, t := range l.troubles {
		if t.after != nil {
			t.after(l)
			l.settle()
		}
	}
	if l.refused() {
		l.restart() // the next Run must not take the damage for a fresh start
		l.settle()
	}
	if l.refused() {
		return "refusals"
	}
	for _, text := range l.warnings {
		require.NotEmpty(l.t, l.log.Lines(text), "no warning has %q", text)
	}
	excused := l.isExcused()
	if isPlaced := len(l.place)+len(l.spell) == 0; isPlaced && !l.unchecked { // joins need co-partitioned inputs
		l.requireFits()
	}
	if !l.unchecked && !l.free && !excused {
		want, got := l.compare()
		require.Equal(l.t, want, got)
	}
	if l.inOrder || (len(l.troubles) == 0 && !l.free) {
		l.requireNoAlarm()
	}
	for _, p := range l.running {
		require.Empty(l.t, p.client.Health(l.t.Context()).Problems)
	}
	return "right results"
}

// settle writes the remaining inputs, and waits until the results are there. Then it waits for any that are too many.
func (l *life) settle() {
	l.pass(time.Until(l.inputs[len(l.inputs)-1].at))
	if l.free {
		l.pass(time.Until(l.end) + time.Minute)
		return
	}
	for began := time.Now(); time.Since(began) < catchUp && !l.refused(); l.pass(10 * time.Second) {
		if want, got := l.compare(); slices.Equal(want, got) {
			break
		}
	}
	l.pass(15 * time.Second)
}

// refused reports whether an instance has ended by itself. It fails the test unless a trouble allows the reason.
func (l *life) refused() (refused bool) {
	for _, p := range l.running {
		if err := p.failure(); err != nil {
			names := func(text string) bool { return strings.Contains(err.Error(), text) }
			require.True(l.t, slices.ContainsFunc(l.refusals, names), "Run has ended: %v", err)
			refused = true
		}
	}
	return refused
}

// compare returns the results and dead letters of the plain loop and of the application, sorted.
func (l *life) compare() (want, got []string) {
	line := func(id, n int64, null bool) string {
		if null {
			return fmt.Sprint(id, "=null")
		}
		return fmt.Sprint(id, "=", n)
	}
	last, wantLast := map[key]string{}, map[key]string{}
	for _, f := range l.want() {
		wantLast[key{f.key}] = line(f.key, f.n, f.null)
		want = append(want, wantLast[key{f.key}])
	}
	for _, r := range l.read("out") {
		var k key
		var v value
		require.NoError(l.t, json.Unmarshal(r.Key, &k))
		if k.ID == strayKey {
			continue
		}
		if r.Value != nil {
			require.NoError(l.t, json.Unmarshal(r.Value, &v))
		}
		last[k] = line(k.ID, v.N, r.Value == nil)
		got = append(got, last[k])
	}
	if l.build(l.version).onlyLast {
		deleted := func(line string) bool { return strings.HasSuffix(line, "=null") }
		want = slices.DeleteFunc(slices.Collect(maps.Values(wantLast)), deleted)
		got = slices.DeleteFunc(slices.Collect(maps.Values(last)), deleted)
	}
	for _, in := range l.inputs {
		if in.dead {
			want = append(want, fmt.Sprint("dead ", in.n))
		}
	}
	for _, r := range l.read("dead") {
		var v value
		_ = json.Unmarshal(r.Value, &v) // another letter is a difference in any case
		for _, in := range l.inputs {
			if r.Value == nil && in.pad != "" { // the letter of a large record only points to it
				v.N = in.n
			}
		}
		got = append(got, fmt.Sprint("dead ", v.N))
	}
	slices.Sort(want)
	slices.Sort(got)
	return want, got
}
