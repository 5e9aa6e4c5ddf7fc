package stream_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// trial is a random application with its input, which is in the order of time. The first part is a backlog. The rest is
// written when the clock reaches its time. No window has grace.
type trial struct {
	*rig
	about      []string
	partitions map[string]int32
	facts      []fact // the value of a record is its index
	sent       int
	want       []string
	joins      bool

	mayBeUnsorted bool
}

// fact is an input record.
type fact struct {
	topic       string
	partition   int32 // a row of the table is in that of its key
	time        int64
	user, group int64
	order       int64 // the index of the order that it is or pays
}

const (
	trialStart, trialBacklog, trialLive = 1_700_000_000_000, 30_000, 6_000
	trialUsers, trialGroups             = 12, 5
	// Records with the time trialEnd move the time of each partition past all others.
	trialEnd = trialStart + trialLive + 5000
	tick     = 50
)

func int64Bytes(n int64) []byte { return appendNumbers(nil, n) }

type ids = *stream.Stream[int64, int64]

func newTrial(t *testing.T, seed uint64, f faults, ends ...string) *trial {
	random := rand.New(rand.NewPCG(seed, 2))
	x := &trial{partitions: map[string]int32{"a": 2 + random.Int32N(4)}}
	a := stream.New("app")
	s := stream.From[int64, int64](a, "a")
	if random.IntN(4) == 0 {
		x.partitions["b"], s = 1+random.Int32N(5), s.Merge(stream.From[int64, int64](a, "b"))
	}
	byUser := func(s ids) ids { return stream.KeyBy(s, "user", func(i int64) int64 { return x.facts[i].user }) }
	switch random.IntN(6) {
	case 0:
		x.note("two repartitions")
		s = s.Repartition("first")
	case 1:
		x.note("inputs that have grown")
		x.partitions["app-tasks"] = 1 + random.Int32N(2)
	case 2:
		x.note("a repartitioned stream in a join")
		x.partitions["t"] = 1 + random.Int32N(5)
		s = x.join(byUser(s), stream.From[int64, int64](a, "t"))
	case 3:
		x.note("a repartitioned table and stream in a join")
		x.partitions["t"] = 1 + random.Int32N(5)
		s = x.join(byUser(s), stream.From[int64, int64](a, "t").Repartition("rows"))
	case 4:
		if x.partitions["b"] == 0 {
			x.note("a repartitioned table in a join")
			x.partitions["t"] = 1 + random.Int32N(5)
			s = x.join(s, stream.From[int64, int64](a, "t").Repartition("rows"))
		}
	}
	x.makeFacts(random)
	if ends == nil {
		ends = []string{"tumbling", "hopping", "sessions", "timers", "windows of timers", "join of streams", "loop",
			"fold", "fold of timers"}
	}
	x.end(s, ends[random.IntN(len(ends))])
	x.rig = newRig(t, a, x.partitions, f, seed)
	x.now = trialStart
	x.layout.Plan.HeldBudget = []int{0, 1, 2000, 8000}[random.IntN(4)]
	for _, k := range x.tasks {
		k.speed = []int{1, 3, 10, 100}[random.IntN(4)]
	}
	t.Logf("seed %d: %s, partitions %v", seed, strings.Join(x.about, ", "), x.partitions)
	return x
}

func (x *trial) note(text string) { x.about = append(x.about, text) }

// makeFacts makes the input. Each partition is quiet half of the time.
func (x *trial) makeFacts(random *rand.Rand) {
	var unpaid []int64
	for at := int64(trialStart - trialBacklog); at < trialStart+trialLive; at += 1 + random.Int64N(300) {
		i := int64(len(x.facts))
		f := fact{topic: "a", time: at, user: random.Int64N(trialUsers), group: random.Int64N(trialGroups), order: i}
		if topic := []string{"a", "a", "b", "t"}[random.IntN(4)]; x.partitions[topic] > 0 {
			f.topic = topic
		}
		n := x.partitions[f.topic]
		switch f.partition = (int32(at/7000%100) + random.Int32N((n+1)/2)) % n; {
		case f.topic == "t":
		case len(unpaid) > 0 && random.IntN(2) == 0:
			j := random.IntN(len(unpaid))
			f.order = unpaid[j]
			unpaid = slices.Delete(unpaid, j, j+1)
		default:
			unpaid = append(unpaid, i)
		}
		x.facts = append(x.facts, f)
	}
	for n := range int64(trialGroups * 8) { // enough orders to reach each partition
		x.facts = append(x.facts, fact{"a", 0, trialEnd, n % trialUsers, n % trialGroups, int64(len(x.facts))})
	}
}

// join writes the row that each record has seen to "joined", and passes the record on.
func (x *trial) join(s, rows ids) ids {
	x.joins = true
	joined := stream.Join(s, rows.Table("t"), func(i int64, row *int64) (string, bool) {
		if row == nil {
			row = new(int64(-1))
		}
		return fmt.Sprintf("[%d,%d]", i, *row), true
	})
	joined.To("joined")
	return stream.Map(joined, func(r stream.Record[int64, string], emit func(int64)) error {
		var i int64
		_, err := fmt.Sscanf(r.Value, "[%d,", &i)
		emit(i)
		return err
	})
}

// end adds the last operators, which write text to "out", and works their results out with a plain loop.
func (x *trial) end(s ids, kind string) {
	x.note(kind)
	var input []fact
	for _, f := range x.facts {
		if f.topic != "t" && f.time < trialEnd {
			input = append(input, f)
		}
	}
	byGroup := func(s ids) ids { return stream.KeyBy(s, "group", func(i int64) int64 { return x.facts[i].group }) }
	byOrder := func(s ids, name string) ids {
		return stream.KeyBy(s, name, func(i int64) int64 { return x.facts[i].order })
	}
	switch kind {
	case "tumbling":
		x.countInWindows(byGroup(s), input, 1000)
	case "hopping":
		x.countInWindows(byGroup(s), input, 250)
	case "loop": // the stage reads its own repartition topic
		grouped := byGroup(s).Repartition("own")
		x.countInWindows(grouped.Merge(grouped.Repartition("again")), append(input, input...), 1000)
	case "fold":
		x.chain(byGroup(s), input)
	case "fold of timers":
		x.chain(byGroup(x.remind(byOrder(s, "order"))), unpaidAfter(input))
	case "sessions":
		x.countInSessions(byGroup(s), input)
	case "timers":
		writeText(x.remind(byOrder(s, "order")), func(order, _ int64) string { return fmt.Sprint(order) })
		for _, f := range unpaidAfter(input) {
			x.want = append(x.want, fmt.Sprint(f.order))
		}
	case "windows of timers":
		x.countInWindows(byGroup(x.remind(byOrder(s, "order"))), unpaidAfter(input), 1000)
	case "join of streams":
		x.pairOrders(byOrder(s.Filter(x.isOrder), "order"),
			byOrder(s.Filter(func(i int64) bool { return !x.isOrder(i) }), "payment"), input)
	}
}

func (x *trial) isOrder(i int64) bool { return x.facts[i].order == i }

// writeText writes the results of the records before trialEnd.
func writeText[V any](s *stream.Stream[int64, V], text func(key int64, v V) string) {
	stream.Map(s, func(r stream.Record[int64, V], emit func(string)) error {
		if r.Time.UnixMilli() < trialEnd {
			emit(text(r.Key, r.Value))
		}
		return nil
	}).To("out")
}

// chain sends the time of each record with that of the one before it in its group.
func (x *trial) chain(s ids, input []fact) {
	timed := stream.Map(s, func(r stream.Record[int64, int64], emit func(int64)) error {
		emit(r.Time.UnixMilli())
		return nil
	})
	last := stream.Fold(timed, "chain", func(two string, at int64) string {
		_, before, _ := strings.Cut(two, " ")
		return fmt.Sprint(cmp.Or(before, "0"), " ", at)
	})
	writeText(last.Changes(), func(group int64, two string) string { return fmt.Sprint(group, " ", two) })
	before := map[int64]int64{}
	for _, f := range input {
		x.want = append(x.want, fmt.Sprint(f.group, before[f.group], f.time))
		before[f.group] = f.time
	}
}

func countText(group int64, w stream.Windowed[int64]) string {
	return fmt.Sprint(group, w.Start.UnixMilli(), w.End.UnixMilli(), w.Value)
}

func (x *trial) countInWindows(s ids, input []fact, step int64) {
	w := stream.Windows{Size: time.Second, Grace: shortGrace, Step: time.Duration(step) * ms}
	writeText(stream.Window(s, "w", w, increment), countText)
	counts := map[[2]int64]int64{}
	for _, f := range input {
		for start := f.time / step * step; start+1000 > f.time; start -= step {
			counts[[2]int64{f.group, start}]++
		}
	}
	for w, n := range counts {
		x.want = append(x.want, fmt.Sprint(w[0], w[1], w[1]+1000, n))
	}
}

func (x *trial) countInSessions(s ids, input []fact) {
	merge := func(a, b int64) int64 { return a + b }
	writeText(stream.Sessions(s, "w", stream.Windows{Size: 700 * ms, Grace: shortGrace}, increment, merge), countText)
	type session struct{ group, start, end, n int64 }
	var all []*session
	last := map[int64]*session{}
	for _, f := range input {
		if s := last[f.group]; s == nil || f.time-s.end > 700 {
			last[f.group] = &session{group: f.group, start: f.time}
			all = append(all, last[f.group])
		}
		last[f.group].end, last[f.group].n = f.time, last[f.group].n+1
	}
	for _, s := range all {
		x.want = append(x.want, fmt.Sprint(s.group, s.start, s.end, s.n))
	}
}

const payWithin = 900

// remind sends the orders that are not paid in time. Order and payment pass different tasks, so either may come first.
func (x *trial) remind(s ids) ids {
	handle := func(r stream.Record[int64, int64], paidAt *stream.State[int64], emit func(int64)) error {
		switch {
		case paidAt.Woke && (paidAt.Value == 0 || paidAt.Value >= r.Time.UnixMilli()):
			emit(r.Key)
		case paidAt.Woke:
		case x.isOrder(r.Value):
			paidAt.Wake = r.Time.Add(payWithin * ms)
		default:
			paidAt.Value = r.Time.UnixMilli()
		}
		return nil
	}
	return stream.Process(s, "unpaid", handle)
}

// unpaidAfter returns the orders that get a reminder, with its time.
func unpaidAfter(input []fact) (list []fact) {
	times := map[int64]int64{}
	for _, f := range input {
		if at, known := times[f.order]; !known {
			times[f.order] = f.time
			f.time += payWithin
			list = append(list, f)
		} else if f.time < at+payWithin {
			list = slices.DeleteFunc(list, func(o fact) bool { return o.order == f.order })
		}
	}
	return list
}

func (x *trial) pairOrders(orders, payments ids, input []fact) {
	within := stream.Windows{Size: payWithin * ms, Grace: shortGrace}
	joined := stream.JoinWithin(orders, payments, "paid", within, func(o, p *int64) (string, bool) {
		return fmt.Sprint(o != nil, p != nil), true
	})
	writeText(joined, func(order int64, sides string) string { return fmt.Sprint(order, " ", sides) })
	times := map[int64][]int64{}
	for _, f := range input {
		times[f.order] = append(times[f.order], f.time)
	}
	for order, at := range times {
		if len(at) == 2 && at[1]-at[0] <= payWithin {
			x.want = append(x.want, fmt.Sprint(order, " true true"))
		} else if x.want = append(x.want, fmt.Sprint(order, " true false")); len(at) == 2 {
			x.want = append(x.want, fmt.Sprint(order, " false true"))
		}
	}
}

// run lets time pass. A task works only when it has asked to, or has records. Those in away have no worker.
func (x *trial) run(millis int64, away ...int32) {
	pausedUntil := make([]int64, len(x.tasks))
	for end := x.now + millis; x.now < end; x.now += tick {
		for ; x.sent < len(x.facts) && x.facts[x.sent].time <= x.now+tick; x.sent++ {
			f := x.facts[x.sent]
			if key, value := int64Bytes(f.user), int64Bytes(int64(x.sent)); f.topic == "t" || x.joins {
				x.send(f.topic, key, value, f.time)
			} else {
				x.append(consumer.Record{Topic: f.topic, Partition: f.partition, Key: key, Value: value,
					Timestamp: time.UnixMilli(f.time)})
			}
		}
		for n, k := range x.tasks {
			if x.restore > 0 && x.chance(200) {
				pausedUntil[n] = x.now + x.rand.Int64N(5000)
			}
			if x.now >= pausedUntil[n] && !slices.Contains(away, k.number) && k.hasWorkBy(x.now) {
				k.iterate()
			}
		}
	}
}

func (x *trial) results() (list []string) {
	for _, r := range x.read("out", 0) {
		list = append(list, string(r.Value))
	}
	return list
}

// finish runs without faults until no task that could hear a request writes any more.
func (x *trial) finish() {
	x.faults = faults{}
	x.run(max(trialEnd-x.now, 0))
	for last, rounds := -1, 0; last != x.activity(); rounds++ {
		require.Less(x.t, rounds, 100, "the application does not come to rest")
		last = x.activity()
		x.run(3000)
	}
	for _, k := range x.tasks {
		for _, in := range k.core.Inputs {
			require.LessOrEqual(x.t, in.Lag(), int64(4*len(x.tasks)), "%s is stuck", in.TopicPartition)
		}
	}
}

// activity grows with each record that is written or processed. It leaves out the marks of a task without a partition
// of their topic: that task sees no requests, and so writes a mark each second.
func (x *trial) activity() (n int) {
	for tp, log := range x.logs {
		var processed int64
		if _, isRead := x.layout.Topics[tp.Topic]; isRead {
			processed = x.tasks[tp.Partition%x.layout.Tasks].committed[tp].At
		}
		for i := range log {
			r := &log[i]
			if r.Topic == "" || machine.IsMark(r) &&
				int32(binary.BigEndian.Uint32(r.Value[1:])) >= x.layout.Topics[tp.Topic].Partitions {
				continue
			}
			if n++; r.Offset < processed {
				n++
			}
		}
	}
	return n
}

func (x *trial) check() {
	require.Zero(x.t, x.late, "records were late")
	got := x.results()
	slices.Sort(got)
	slices.Sort(x.want)
	require.Equal(x.t, x.want, got)
	if !x.joins {
		return
	}
	seen := map[int64]int64{}
	for _, r := range x.read("joined", 0) {
		var i, row int64
		_, err := fmt.Sscanf(string(r.Value), "[%d,%d]", &i, &row)
		require.NoError(x.t, err)
		_, twice := seen[i]
		require.False(x.t, twice)
		seen[i] = row + 2
	}
	rows := map[int64]int64{}
	for i, f := range x.facts {
		if f.topic == "t" {
			rows[f.user] = int64(i) + 2
		} else if x.mayBeUnsorted { // a record may then see a newer row than in a plain loop, but no older
			require.GreaterOrEqual(x.t, seen[int64(i)], max(rows[f.user], 1), "record %d has missed its row", i)
		} else {
			require.Equal(x.t, max(rows[f.user], 1), seen[int64(i)], "the row of record %d", i)
		}
	}
}

func TestOrderedInputGivesTheResultsOfAPlainLoopAfterRepartitions(t *testing.T) {
	withEmptyInput := []uint64{138, 147, 150, 258} // a task that is behind has yet to fetch from one of its partitions
	for _, seed := range append(wiretest.Seeds(t, wiretest.Effort(t, 4, 400)), withEmptyInput...) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := faults{abort: 30, restore: 150, longTransaction: 3, fetch: 4, disk: seed%5 == 0}
			if seed%4 == 0 {
				f = faults{fetch: 4}
			}
			x := newTrial(t, seed, f)
			x.run(15_000)
			x.finish()
			x.check()
		})
	}
}

// Tasks begin and cease to sort while records wait in their lanes, as in an upgrade and a rollback.
func TestEachRecordCountsOnceWhileSortingIsTurnedOnAndOff(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 4, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := faults{abort: 30, restore: 150, longTransaction: 3, fetch: 4}
			x := newTrial(t, seed, f, "tumbling", "sessions", "loop", "join of streams")
			x.mayBeUnsorted = true
			for range 30 {
				x.layout.Plan.ArrivalOrder = x.chance(4)
				for _, k := range x.tasks {
					k.takeOver()
				}
				x.run(500)
			}
			x.finish()
			x.check()
		})
	}
}

// Kafka Streams has no marks. Here each task says at the start that it has written all, and then no more.
func TestWithoutMarksOrderedInputIsLate(t *testing.T) {
	failed := 0
	for seed := range uint64(5) {
		x := newTrial(t, seed, faults{}, "tumbling")
		x.dropped, x.layout.Plan.ArrivalOrder = machine.IsMark, true
		for _, f := range x.layout.Plan.Inputs {
			for n := int32(0); f.Writer != nil && n < x.layout.Tasks*x.layout.Topics[f.Topic].Partitions; n++ {
				value := binary.BigEndian.AppendUint32([]byte{1}, uint32(n%x.layout.Tasks))
				x.append(consumer.Record{Topic: f.Topic, Partition: n / x.layout.Tasks,
					Value: appendNumbers(value, machine.MaxTime, 0, 0), Headers: consumer.Headers{{Key: "__stream.mark"}}})
			}
		}
		if x.finish(); x.late > 0 {
			failed++
		}
	}
	require.GreaterOrEqual(t, failed, 3)
}

func TestATaskWithoutAWorkerHoldsTime(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 20)) {
		x := newTrial(t, seed, faults{}, "tumbling", "sessions", "timers")
		if len(x.tasks) == 1 {
			continue
		}
		last := x.layout.Tasks - 1
		x.run(80_000, last)
		require.Empty(t, x.results())
		var problems []machine.Problem
		for _, k := range x.tasks[:last] {
			problems = append(problems, k.core.Problems(x.now)...)
		}
		require.Contains(t, fmt.Sprint(problems), fmt.Sprintf("%d] have a backlog, wait for a retry, are being restored, or have no worker", last))
		x.finish()
		x.check()
	}
}

func TestIdleTasksWriteNoMarks(t *testing.T) {
	a := stream.New("app")
	first := stream.From[int64, int64](a, "a").Repartition("first")
	byValue := stream.KeyBy(first, "second", func(v int64) int64 { return v })
	stream.Window(byValue, "w", stream.Windows{Size: time.Second, Grace: stream.NoGrace}, increment).To("out")
	r := newRig(t, a, map[string]int32{"a": 3}, faults{}, 0)
	for n := range int64(20) {
		r.send("a", int64Bytes(n), int64Bytes(0), 500*n)
	}
	r.settle() // fails while a task wants to wake
	require.Len(t, r.read("out", 0), 9)
	require.NotEmpty(t, r.logs[client.TopicPartition{Topic: "app-second-repartition"}])
}
