package stream_test

import (
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/testdata/newkafka"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const recordings = "testdata/kafka-streams"

// recordedStep is a line of a recording.
type recordedStep struct {
	In            recorded
	Out, Internal []recorded
}

type recorded struct {
	Topic      string
	Key, Value *string
	Start, End int64
	Time       int64
}

// entry is a record that can be compared. A null key or value is "null".
type entry struct {
	key, value string
	time       int64
}

func orNull(b []byte) string {
	if b == nil {
		return "null"
	}
	return string(b)
}

func plain(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}

func fromHex(text *string) []byte {
	if text == nil {
		return nil
	}
	b, _ := hex.AppendDecode([]byte{}, []byte(*text))
	return b
}

func entriesOf(records []consumer.Record) (list []entry) {
	for _, r := range records {
		list = append(list, entry{orNull(r.Key), orNull(r.Value), r.Timestamp.UnixMilli()})
	}
	return list
}

func (s recordedStep) results() (list []entry) {
	for _, r := range s.Out {
		e := entry{orNull(plain(r.Key)), orNull(plain(r.Value)), r.Time}
		if r.End != 0 {
			e.value = fmt.Sprint(r.Start, " ", r.End, " ", e.value)
		}
		list = append(list, e)
	}
	return list
}

func (s recordedStep) writtenTo(topic string) (list []entry) {
	for _, r := range s.Internal {
		if r.Topic == topic {
			list = append(list, entry{orNull(fromHex(r.Key)), orNull(fromHex(r.Value)), r.Time})
		}
	}
	return list
}

func readRecording(t *testing.T, name string) (steps []recordedStep) {
	newkafka.Hint(t)
	f, err := os.Open(filepath.Join(recordings, name+".jsonl.gz"))
	require.NoError(t, err)
	defer f.Close()
	text, err := gzip.NewReader(f)
	require.NoError(t, err)
	for d := json.NewDecoder(text); d.More(); {
		var s recordedStep
		require.NoError(t, d.Decode(&s))
		steps = append(steps, s)
	}
	require.NotEmpty(t, steps)
	return steps
}

func TestAllRecordingsOfKafkaStreamsAreAccountedFor(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(recordings, "*.jsonl.gz"))
	require.NoError(t, err)
	for i := range files {
		files[i] = strings.TrimSuffix(filepath.Base(files[i]), ".jsonl.gz")
	}
	require.ElementsMatch(t, files, slices.Collect(maps.Keys(topologies())))
	require.Len(t, files, 47)
}

func TestResultsAndInternalTopicsAreThoseOfKafkaStreams(t *testing.T) {
	runs := []faults{{}, {abort: 6, yield: 4, restore: 20}, {abort: 6, yield: 4, restore: 20, disk: true}}
	runs = wiretest.Effort(t, runs[2:],
		append(runs, faults{disk: true}, faults{abort: 3}, faults{yield: 2}, faults{restore: 6}))
	for name, top := range topologies() {
		t.Run(name, func(t *testing.T) {
			steps := readRecording(t, name)
			if top.needsBroker {
				compareOnBroker(t, top, steps)
				return
			}
			for seed, f := range runs {
				t.Logf("with %+v", f)
				newReplay(t, top, f, uint64(seed)).compare(steps)
			}
			if !top.ownState && !top.javaLoses {
				t.Log("after a takeover")
				r := newReplay(t, top, faults{abort: 3}, 0)
				r.inherit(steps[:len(steps)/2])
				r.compare(steps[len(steps)/2:])
			}
		})
	}
}

// replay runs a recording. All that it expects comes from the recording and from the topology's settings, so it takes
// the recordings of any seed.
type replay struct {
	*rig
	topology
	seen map[string]int               // how much of each topic was compared
	rows map[string]map[string]string // those that Java has, by topic
	// windows are the rows of Java's store of windows that we must still have, by their keys.
	windows map[string]entry
	newest  int64 // the highest time in that store
	// skipped has the keys of the sliding windows that begin after a record without a window of its own, until Java
	// makes them. We always do, if they have records.
	skipped map[string]bool
}

func newReplay(t *testing.T, top topology, f faults, seed uint64) *replay {
	a := newOracleApp()
	top.build(a)
	return &replay{rig: newRig(t, a, nil, f, seed), topology: top, seen: map[string]int{},
		rows: map[string]map[string]string{}, windows: map[string]entry{}, skipped: map[string]bool{}}
}

// inherit leaves what Kafka Streams leaves when it stops: changelogs with closed windows, and offsets with a partition time.
func (r *replay) inherit(steps []recordedStep) {
	for _, s := range steps {
		r.send(s.In.Topic, plain(s.In.Key), plain(s.In.Value), s.In.Time)
		tp := client.TopicPartition{Topic: s.In.Topic}
		metadata := base64.StdEncoding.EncodeToString(machine.AppendNumbers([]byte{1}, s.In.Time))
		r.tasks[0].committed[tp] = groupmember.Offset{At: int64(len(r.logs[tp])), Metadata: metadata}
		r.withoutIdleNulls("out", s.results())
		r.followWindows(s)
		for _, store := range r.layout.Plan.Stores {
			for _, row := range s.Internal {
				if row.Topic == store.Topic {
					r.send(row.Topic, fromHex(row.Key), fromHex(row.Value), row.Time)
				}
			}
			r.withoutIdleNulls(store.Topic, s.writtenTo(store.Topic))
			r.news(store.Topic)
		}
	}
}

// news returns what a topic has got since the last call.
func (r *replay) news(topic string) []entry {
	from := r.seen[topic]
	r.seen[topic] = len(r.logs[client.TopicPartition{Topic: topic}])
	return entriesOf(r.read(topic, from))
}

// withoutIdleNulls removes Java's tombstones for rows that are not there.
func (r *replay) withoutIdleNulls(topic string, java []entry) (list []entry) {
	if r.rows[topic] == nil {
		r.rows[topic] = map[string]string{}
	}
	for _, e := range java {
		if e.value != "null" || r.rowOf(topic, e.key) != "null" {
			list = append(list, e)
		}
		r.rows[topic][e.key] = e.value
	}
	return list
}

func (r *replay) rowOf(topic, key string) string {
	if value, ok := r.rows[topic][key]; ok {
		return value
	}
	return "null"
}

// deletesNothing reports whether a step deletes a row of a table that is not there. We then write nothing. Java passes
// the tombstone on, so its joins of tables repeat their row.
func (r *replay) deletesNothing(s recordedStep) bool {
	rows, isTable := r.rows[machine.ChangelogOf("app", s.In.Topic)]
	if !isTable || s.In.Value != nil || cmp.Or(rows[orNull(plain(s.In.Key))], "null") != "null" {
		return false
	}
	for _, e := range s.results() {
		require.Equal(r.t, r.rowOf("out", e.key), e.value)
	}
	return true
}

func (r *replay) same(what string, step int, java, ours []entry) {
	if !slices.Equal(java, ours) {
		r.t.Fatalf("%s differ at step %d:\njava %#v\nours %#v", what, step, java, ours)
	}
}

func byKey(a, b entry) int { return cmp.Compare(a.key, b.key) }

func (r *replay) compare(steps []recordedStep) {
	var alone [][]entry
	for i, s := range steps {
		r.send(s.In.Topic, plain(s.In.Key), plain(s.In.Value), s.In.Time)
		if r.settle(); r.isTable && r.deletesNothing(s) {
			s.Out, s.Internal = nil, nil
		}
		java, ours := s.results(), r.news("out")
		ended := r.followWindows(s)
		switch {
		case r.byRows:
			java, ours = r.rowsAfter("java", java), r.rowsAfter("ours", ours)
		case r.isTable:
			java = r.withoutIdleNulls("out", java)
		case r.hasTimers && r.yield > 0:
			slices.SortStableFunc(java, byKey)
			slices.SortStableFunc(ours, byKey)
		case r.joinGrace != nil:
			alone = append(alone, slices.DeleteFunc(slices.Clone(ours), isPair))
			isAlone := func(e entry) bool { return !isPair(e) }
			java, ours = slices.DeleteFunc(java, isAlone), slices.DeleteFunc(ours, isAlone)
		case r.slides:
			java, ours = slices.Compact(java), slices.DeleteFunc(ours, r.resultOnlyOurs)
		case r.javaLoses:
			closed := r.resultsOf(ended)
			require.Subset(r.t, closed, java, "step %d", i)
			java = closed
		}
		if r.same("the results", i, java, ours); !r.ownState {
			r.compareInternal(i, s)
		}
	}
	if r.joinGrace != nil {
		r.compareAlone(steps, alone)
	}
}

func (r *replay) compareInternal(i int, s recordedStep) {
	for _, f := range r.layout.Plan.Inputs {
		if f.Writer == nil {
			continue
		}
		java, ours := s.writtenTo("app-r-repartition"), r.news(f.Topic)
		r.same("the records of "+f.Topic, i, java, ours)
	}
	for _, store := range r.layout.Plan.Stores {
		java := lastOfEachKey(r.withoutIdleNulls(store.Topic, s.writtenTo(store.Topic)))
		ours := lastOfEachKey(r.news(store.Topic))
		if store.Suffix > 0 { // closed windows get tombstones, which Java leaves to retention
			ours = slices.DeleteFunc(ours, func(e entry) bool {
				if r.slides && (e.key[len(e.key)-1] == closedWindow || r.onlyOurs(e.key)) {
					return true
				}
				return e.value == "null" && !slices.ContainsFunc(java, func(j entry) bool { return j.key == e.key })
			})
		}
		r.same("the records of "+store.Topic, i, java, ours)
	}
	if r.keeps > 0 {
		require.Equal(r.t, int64(len(r.windows)), r.windowCount(), "the windows in the store after step %d", i)
	}
}

const windowsTopic = "app-s-changelog"

// The key of a window's row ends with its start and four more bytes. The last one is 1 for a closed window of Sliding.
const (
	windowSuffix = 12
	openWindow   = 0
	closedWindow = 1
)

// windowTime returns the time with which the suffix of a window's row begins.
func (r *replay) windowTime(row entry) int64 {
	return number(row.key[len(row.key)-r.windowStore().Suffix:])
}

func (r *replay) windowStore() *machine.Store {
	stores := r.layout.Plan.Stores
	return stores[slices.IndexFunc(stores, func(s *machine.Store) bool { return s.Topic == windowsTopic })]
}

// followWindows applies a step to the copy of Java's windows. It removes and returns those whose time is over.
func (r *replay) followWindows(s recordedStep) (ended []entry) {
	if r.keeps == 0 {
		return nil
	}
	for _, row := range s.writtenTo(windowsTopic) {
		r.windows[row.key] = row
		r.newest = max(r.newest, row.time)
		delete(r.skipped, row.key)
	}
	if r.slides && s.In.Key != nil && s.In.Time+r.grace.Milliseconds() < r.newest {
		after := windowKey(*s.In.Key, s.In.Time+1)
		_, made := r.windows[after]
		r.skipped[after] = !made
	}
	for key, row := range r.windows {
		switch {
		case row.value == "null":
			delete(r.windows, key)
		case r.windowTime(row)+r.keeps.Milliseconds() <= r.newest:
			delete(r.windows, key)
			ended = append(ended, row)
		}
	}
	return ended
}

func windowKey(key string, start int64) string {
	return string(append(appendNumbers([]byte(key), start), 0, 0, 0, openWindow))
}

// onlyOurs reports whether Java has skipped the sliding window of a row, which may be closed.
func (r *replay) onlyOurs(rowKey string) bool { return r.skipped[rowKey[:len(rowKey)-1]+"\x00"] }

func (r *replay) resultOnlyOurs(e entry) bool {
	var start int64
	_, _ = fmt.Sscan(e.value, &start) // a result without one differs in any case
	return r.onlyOurs(windowKey(e.key, start))
}

// windowCount returns how many rows our store of windows has, without those that Java has skipped.
func (r *replay) windowCount() int64 {
	rows, _ := r.tasks[0].state.Size()
	for key, skipped := range r.skipped {
		for _, state := range []byte{openWindow, closedWindow} {
			row, _ := r.tasks[0].state.Tables[0].Get(append([]byte(key[:len(key)-1]), state))
			if skipped && row != nil {
				rows--
			}
		}
	}
	for _, store := range r.layout.Plan.Stores {
		if store.Topic != windowsTopic { // a table, which has Java's rows
			for key := range r.rows[store.Topic] {
				if r.rowOf(store.Topic, key) != "null" {
					rows--
				}
			}
		}
	}
	return rows
}

// resultsOf returns the final results of the rows of tumbling windows without a grace, by start and key.
func (r *replay) resultsOf(rows []entry) (list []entry) {
	slices.SortFunc(rows, func(a, b entry) int {
		return cmp.Or(cmp.Compare(r.windowTime(a), r.windowTime(b)), byKey(a, b))
	})
	for _, row := range rows {
		start := r.windowTime(row)
		value := fmt.Sprint(start, " ", start+r.keeps.Milliseconds(), " ", number(row.value))
		list = append(list, entry{row.key[:len(row.key)-windowSuffix], value, row.time})
	}
	return list
}

// lastOfEachKey is what a transaction writes to a changelog. The order of its keys has no meaning, nor has the time of a
// tombstone.
func lastOfEachKey(list []entry) []entry {
	for i := range list {
		if list[i].value == "null" {
			list[i].time = 0
		}
	}
	slices.Reverse(list)
	slices.SortStableFunc(list, byKey)
	return slices.CompactFunc(list, func(a, b entry) bool { return a.key == b.key })
}

func isPair(e entry) bool { return !strings.Contains(e.value, "-") }

// compareAlone compares the results for records without a partner, by content. Ours come exactly when the grace is
// over. Java's come some steps later, or at once for a record that is older than the distance, even if a pair follows.
func (r *replay) compareAlone(steps []recordedStep, ours [][]entry) {
	wait := 500 + *r.joinGrace
	java, sent, paired := map[entry]bool{}, map[entry]bool{}, map[string]bool{}
	id := func(e entry) string { return strings.Trim(e.value, "-|") }
	var now, javaAt int64 // javaAt is the time of the newest record that Java has held back and then sent
	for i, s := range steps {
		before := now
		now = max(now, s.In.Time)
		isNew := func(e entry) bool { return s.In.Value != nil && idOf(*s.In.Value) == id(e) }
		for _, e := range s.results() {
			if left, right, _ := strings.Cut(e.value, "|"); isPair(e) {
				paired[left], paired[right] = true, true
			} else {
				java[e] = true
			}
			if !isPair(e) && !isNew(e) {
				javaAt = max(javaAt, e.time)
			}
		}
		for _, e := range ours[i] {
			onTime := isNew(e) && e.key == "null" || e.time+wait < now && (isNew(e) || e.time+wait >= before)
			require.True(r.t, onTime && !sent[e] && !paired[id(e)], "step %d: %v", i, e)
			sent[e] = true
		}
	}
	for e := range java {
		require.True(r.t, sent[e] || paired[id(e)] || e.time+wait >= now, "only Java has %v", e)
	}
	// Java sends them in the order of their times, and is yet to send the last ones. It drops one that gets a late partner
	// while it waits.
	for e := range sent {
		require.True(r.t, java[e] || e.time >= javaAt || paired[id(e)], "only we have %v", e)
	}
}
