//go:build explore

package queues

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var key = share.Key{Group: "g", Topic: wire.UUID{1}}

func TestQueues(t *testing.T) {
	env, reached := environment(t), map[string]int{}
	const repeat = "OTTLA_EFFORT=seed=%d go test -tags explore ./fakebroker/internal/sim/queues -run 'TestQueues$'"
	seeds := wiretest.Seeds(t, 100)
	for _, seed := range seeds {
		require.Empty(t, simulate(env, seed, "", reached), repeat, seed)
	}
	t.Log(reached)
	if len(seeds) == 1 {
		return
	}
	for _, place := range []string{"FENCED_LEADER_EPOCH", "FENCED_STATE_EPOCH", "late answer", "renewal", "dead letter", "last delivery", "pruned log"} {
		require.Positive(t, reached[place], place)
	}
}

// TestMistakesAreFound plants one bug in the drivers for each check.
func TestMistakesAreFound(t *testing.T) {
	env := environment(t)
	for plantedBug, check := range map[string]string{"early timer": "S1", "counts are not loaded": "S2", "states are not loaded": "S3",
		"the log loses its tail": "S4", "writes borrow the newest epoch": "S5", "dead letters are skipped": "S6"} {
		found := false
		for seed := uint64(0); seed < 200 && !found; seed++ {
			found = strings.HasPrefix(simulate(env, seed, plantedBug, map[string]int{}), check)
		}
		require.True(t, found, "%s does not find: %s", check, plantedBug)
	}
}

func environment(t *testing.T) share.Environment {
	d := image.NewDelta(image.Empty())
	for i, r := range []logrecord.Record{&logrecord.TopicRecord{Name: "jobs", TopicId: key.Topic},
		&logrecord.PartitionRecord{TopicId: key.Topic, Replicas: []int32{1}, Isr: []int32{1}, Leader: 1}} {
		require.NoError(t, d.Apply(int64(i), 1, image.Record{Record: r}))
	}
	c, err := config.NewLayers(map[string]string{"share.coordinator.snapshot.update.records.per.snapshot": "5", "share.coordinator.state.topic.prune.interval.ms": "5000"})
	require.NoError(t, err)
	return share.Environment{Image: d.Image(), Config: c}
}

// records is the length of the partition. Its batches have batchSize records.
const records, batchSize = 60, 6

// An era is the time between two moves of the start: one state epoch. It has what the checks know.
type era struct {
	epoch, leaderEpoch int32 // the latter: the highest that has read
	start              int64 // as stored

	count                       [records]int16 // stored, and confirmed to the leader
	finalFrom                   [records]int32 // the leader epoch from which on the record is finished; 0 for none
	accepted, givenUp, lettered [records]bool
}

type world struct {
	*rand.Rand
	env        share.Environment
	settings   sharepartition.Settings
	plantedBug string
	reached    map[string]int
	failure    string
	now        time.Time
	calm       bool
	flying     []func() // messages

	coordinator *share.Machine
	log         []coordinator.Record
	logStart    int64
	era         *era
	leaders     []*leader // the last one leads
	members     [3]*member
}

// simulate returns the first check that fails, or nothing.
func simulate(env share.Environment, seed uint64, plantedBug string, reached map[string]int) string {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 932)), env: env, plantedBug: plantedBug, reached: reached, now: time.Unix(1000, 0), era: &era{}}
	w.settings = sharepartition.Settings{Lock: 3 * time.Second, Limit: int16(2 + w.IntN(5)), MaxLocks: 8 + w.Int64N(40), Renewal: w.IntN(4) > 0, DeadLetters: w.IntN(2) == 0}
	w.restartCoordinator()
	w.moveStart(0)
	w.moveLeader()
	for i := range w.members {
		w.members[i] = w.newMember()
	}
	for step := 0; w.failure == "" && !(w.calm && w.leader().finished() && len(w.flying) == 0); step++ {
		w.calm = step > 600
		w.step()
		w.check(step < 20_000, "S6: the queue is not finished long after the last fault", w.era.start)
	}
	return w.failure
}

func (w *world) check(holds bool, what string, offset int64) {
	if !holds && w.failure == "" {
		w.failure = fmt.Sprintf("%s: offset %d, state epoch %d, leader epoch %d", what, offset, w.era.epoch, len(w.leaders))
	}
}

// trouble is true once in n times, until the faults end.
func (w *world) trouble(n int) bool { return !w.calm && w.IntN(n) == 0 }

func (w *world) send(f func()) { w.flying = append(w.flying, f) }

func (w *world) step() {
	w.now = w.now.Add(time.Duration(w.IntN(60)) * time.Millisecond)
	for _, l := range w.leaders {
		l.expire()
	}
	if !w.now.Before(w.coordinator.Deadline()) {
		w.run(func(out *coordinator.Result) { w.coordinator.Tick(w.now, out) })
	}
	switch i := w.IntN(len(w.members)); {
	case w.trouble(120), w.leader().fenced:
		w.moveLeader()
	case w.trouble(60):
		w.restartCoordinator()
	case w.trouble(500):
		w.moveStart(w.Int64N(records / 2))
	case w.trouble(80):
		w.members[i].hangUp()
		w.members[i] = w.newMember()
	case w.trouble(80):
		w.members[i].stalled = w.now.Add(5 * time.Second)
	case w.trouble(100): // all messages are late
		w.now = w.now.Add(2 * time.Second)
	case len(w.flying) > 0 && w.IntN(3) > 0:
		i = w.IntN(len(w.flying))
		arrive := w.flying[i]
		w.flying = slices.Delete(w.flying, i, i+1)
		arrive()
	case !w.leader().finished():
		w.members[i].act()
	}
}

func (w *world) moveStart(to int64) {
	w.era = &era{epoch: w.era.epoch + 1, start: to}
	w.submit(share.Initialize{Key: key, StateEpoch: w.era.epoch, Start: to})
}

func (w *world) restartCoordinator() {
	if w.plantedBug == "the log loses its tail" && len(w.log) > int(w.logStart)+1 {
		w.log = w.log[:len(w.log)-1]
	}
	w.coordinator = share.New(share.Options{Environment: w.env, Prune: func(before int64) { w.logStart = before; w.reached["pruned log"]++ }})
	for i := w.logStart; i < int64(len(w.log)); i++ {
		w.check(w.coordinator.Replay(i, w.log[i].Key, w.log[i].Value) == nil, "the log cannot be loaded", i)
	}
	w.run(func(out *coordinator.Result) { w.coordinator.Loaded(w.now, out) })
}

func (w *world) run(f func(*coordinator.Result)) (out coordinator.Result) {
	f(&out)
	for _, r := range out.Records {
		w.check(w.coordinator.Replay(int64(len(w.log)), r.Key, r.Value) == nil, "a record cannot be replayed", int64(len(w.log)))
		w.log = append(w.log, r)
	}
	for _, f := range out.Committed {
		f()
	}
	return out
}

// submit has the coordinator handle a request, and checks its start offset afterwards.
func (w *world) submit(body any) any {
	handle := func(body any) any {
		return w.run(func(out *coordinator.Result) {
			w.coordinator.Handle(w.now, coordinator.Request{Ticket: 1, Body: body}, out)
		}).Replies[0].Response
	}
	answer := handle(body)
	w.passed(w.era, &w.era.start, handle(share.Inspect{Key: key}).(share.State).Start)
	return answer
}

// passed checks the move of a start offset.
func (w *world) passed(e *era, start *int64, to int64) {
	w.check(to >= *start, "S4: the start goes back", to)
	for o := *start; o < to; o++ {
		w.check(e.accepted[o] || e.givenUp[o] && (e.lettered[o] || !w.settings.DeadLetters), "S6: the start passes a record that is not finished", o)
	}
	*start = to
}
