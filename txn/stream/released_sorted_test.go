package stream_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// The sample of this file has two tasks, because only records of several writers are sorted. It also has the operators
// and the notes that sampleApp lacks. Released samples need its application and its input to stay as they are.

const (
	sortedSampleFile = "stream-sorted.json"
	sortedTopic      = "app-initial-repartition"
	// bulkOrders is one more than JoinForeign handles in one step, so a change of their customer leaves a cursor.
	bulkOrders = 101
)

// sortedSampleApp returns the application. Without the store "paused", its commits have a note about that store.
func sortedSampleApp(withPaused bool) *stream.App {
	app := stream.New("app", stream.Codec(windowText[string], consumer.JSON[stream.Windowed[string]]))
	second := stream.Windows{Size: time.Second, Grace: stream.NoGrace}
	concat := func(all, v string) string { return all + v }
	beside := func(v string, row *string) (string, bool) {
		if row == nil {
			return v + " -", true
		}
		return v + " " + *row, true
	}

	initial := func(v string) string { return v[:1] }
	stream.Fold(stream.KeyBy(texts(app, "letters"), "initial", initial), "word", concat).Changes().To("words")

	events := texts(app, "events")
	stream.Sliding(events, "sliding", second, concat).To("slid")
	stream.Fold(events, "expiring", concat).Expire(2 * time.Second).Changes().To("expired")
	if withPaused {
		stream.Window(events, "paused", second, concat).To("resumed")
	}

	stream.Join(texts(app, "sales"), texts(app, "prices").Versioned("prices", 5*time.Second), beside).To("priced")

	upper := func(_, name string) (string, bool) { return strings.ToUpper(name), true }
	visits := texts(app, "visits")
	stream.Join(visits, stream.MapTable(tableOf(app, "people"), "names", upper).LoadFirst(), beside).To("greeted")

	customer := func(order string) (string, bool) { return order, order != "none" }
	owned := stream.JoinForeign(tableOf(app, "orders"), tableOf(app, "customers"), "owned", customer, beside)
	owned.Changes().To("owned")
	return app
}

func newSortedRig(t *testing.T, withPaused, disk bool) *rig {
	partitions := map[string]int32{"letters": 2, "orders": 2, "customers": 2}
	r := newRig(t, sortedSampleApp(withPaused), partitions, faults{disk: disk}, 0)
	r.now = sampleStart + 10_000

	for name, topic := range r.layout.Topics { // notes have the ids of topics
		sum := sha256.Sum256([]byte(name))
		copy(topic.ID[:], sum[:])
		r.layout.Topics[name] = topic
	}
	return r
}

// sendRow writes to the partition of the key. An empty value is null.
func (r *rig) sendRow(topic, key, value string, after int64) {
	record := consumer.Record{Topic: topic, Key: []byte(key), Timestamp: time.UnixMilli(sampleStart + after)}
	record.Partition = hash.Partition(record.Key, r.layout.Topics[topic].Partitions)
	if value != "" {
		record.Value = []byte(value)
	}
	if topic == "customers" { // a cursor stores the headers of its change
		record.Headers = consumer.Headers{{Key: "h", Value: record.Value}}
	}
	r.append(record)
}

// sendLetter gives the task the n-th part of the word.
func (k *rigTask) sendLetter(n int64) {
	k.append(consumer.Record{Topic: "letters", Partition: k.number, Value: fmt.Append(nil, "x", n),
		Timestamp: time.UnixMilli(sampleStart + 100*n)})
}

// workBriefly is settle for ten seconds. JoinForeign forgets the version of a deleted row after a minute.
func (r *rig) workBriefly() {
	for range 10 {
		r.now += 1000
		for _, k := range r.tasks {
			k.iterate()
		}
	}
}

// workOn is iterate for only the stage that reads a topic. So what that stage writes stays unread.
func (k *rigTask) workOn(topic string) {
	stage := slices.IndexFunc(k.layout.Plan.Stages, func(s *machine.Stage) bool {
		return slices.ContainsFunc(s.Inputs, func(f *machine.Feed) bool { return f.Topic == topic })
	})
	k.poll()
	k.steps = 0
	_, failure := k.core.StageTasks[stage].Step(k.now)
	require.Nil(k.t, failure)

	if k.core.Changed() {
		k.publish()
		k.must(k.core.Committed(k.now))
	}
	k.needs = k.core.Plan(k.now)
}

// workForASecondOn lets each task do workOn for some topics.
func (r *rig) workForASecondOn(topics ...string) {
	r.now += 1000
	for _, topic := range topics {
		for _, k := range r.tasks {
			k.workOn(topic)
		}
	}
}

// fillStores leaves rows in each store.
func fillStores(r *rig) {
	r.tasks[0].sendLetter(1)
	r.sendRow("people", "ann", "Ann", 100)

	r.sendRow("prices", "p", "1", -9000) // will be forgotten, like the delete of q
	r.sendRow("prices", "q", "7", -9000)
	r.sendRow("prices", "q", "", -8500)
	r.sendRow("prices", "p", "2", -8000)
	r.sendRow("prices", "p", "3", 100)
	r.sendRow("prices", "r", "", 200) // deletes nothing, and so has an empty row in the history
	r.sendRow("prices", "p", "", 300)
	r.sendRow("prices", "p", "4", 500)

	r.sendRow("customers", "c", "C1", 100)
	r.sendRow("customers", "d", "D1", 100)
	for n := range bulkOrders {
		r.sendRow("orders", fmt.Sprint(n), "c", 200)
	}
	for _, order := range []string{"stays", "moves", "orphan1", "orphan2", "deleted1", "deleted2", "deleted3"} {
		r.sendRow("orders", order, "d", 200)
	}
	r.workBriefly()

	r.sendRow("orders", "deleted1", "", 300)
	r.workBriefly()

	// These come last, or the clock would expire their rows.
	r.sendRow("events", "k", "e1", 100)
	r.sendRow("events", "k", "e2", 600)
	r.sendRow("events", "k", "e3", 1200)
	r.sendRow("events", "l", "e4", 1300)
	r.workForASecondOn("events")
}

// interruptForeignJoin leaves a cursor, and unread responses and requests of each kind.
func interruptForeignJoin(r *rig) {
	r.sendRow("orders", "deleted2", "", 400)
	r.sendRow("orders", "orphan1", "none", 400)
	for range 5 {
		r.workForASecondOn("orders", "customers")
	}

	pairs := r.storedRows("owned-pairs")
	owner := r.tasks[hash.Partition([]byte("c"), 2)]
	owner.speed = 1 // it commits between the change and its cursor
	r.sendRow("customers", "c", "C2", 500)
	for rounds := 0; r.storedRows("owned-pairs") == pairs; rounds++ {
		require.Less(r.t, rounds, 20, "no cursor was committed")
		r.workForASecondOn("orders", "customers")
	}
	owner.speed = 0

	r.sendRow("orders", "deleted3", "", 600)
	r.sendRow("orders", "orphan2", "none", 600)
	r.sendRow("orders", "moves", "c", 600)
	r.workForASecondOn("orders")
}

// interruptSorting leaves the parts 3, 6, 2, 4, 5, 7 in the sorted topic, in that order. 3, 2 and 4 are processed.
func interruptSorting(r *rig) {
	reader := r.tasks[hash.Partition([]byte("x"), 2)]
	other := r.tasks[1-reader.number]
	r.now += 1000

	reader.sendLetter(3)
	reader.sendLetter(6)
	reader.workOn("letters")
	other.sendLetter(2)
	other.sendLetter(4)
	other.workOn("letters")
	reader.workOn(sortedTopic) // 6 waits, because the other task may still write an earlier part

	other.sendLetter(5)
	other.sendLetter(7)
	other.workOn("letters")

	r.now += 1000
	reader.workOn("letters") // it asks for marks
}

// storedTask is what one task has stored: its partition of each topic, the outputs too.
type storedTask storedApp

func writeSortedSample(t *testing.T) []byte {
	first := newSortedRig(t, true, true)
	fillStores(first)

	r := newSortedRig(t, false, true)
	r.layout.Plan.HeldBudget = 1100 // one record fills the share of a task, so the parts need no marks
	r.logs = first.logs
	r.now = first.now
	for n, k := range r.tasks {
		k.committed = first.tasks[n].committed
		k.store = first.tasks[n].store
		k.takeOver()
	}
	interruptForeignJoin(r)
	interruptSorting(r)

	var tasks []storedTask
	for _, k := range r.tasks {
		tasks = append(tasks, k.save())
	}
	text, err := json.Marshal(tasks)
	require.NoError(t, err)
	lineBreaks := strings.NewReplacer(`},`, "},\n", `],"`, "],\n\"", `","6170`, "\",\n\"6170")
	return []byte(lineBreaks.Replace(string(text)) + "\n")
}

// save leaves out the records below the committed offsets, as workers delete those of repartition topics.
func (k *rigTask) save() storedTask {
	s := storedTask{map[string][]*storedRecord{}, map[string]storedOffset{}, map[string]string{}}
	for tp, log := range k.logs {
		if tp.Partition != k.number {
			continue
		}
		s.Topics[tp.Topic] = make([]*storedRecord, len(log))
		for i, r := range log {
			if r.Topic == "" || r.Offset < k.committed[tp].At {
				continue
			}
			stored := &storedRecord{Key: toHex(r.Key), Value: toHex(r.Value), Time: r.Timestamp.UnixMilli()}
			for _, h := range r.Headers {
				stored.Headers = append(stored.Headers, [2]string{h.Key, *toHex(append([]byte{}, h.Value...))})
			}
			s.Topics[tp.Topic][i] = stored
		}
	}

	for tp, o := range k.committed {
		s.Offsets[tp.Topic] = storedOffset{o.At, o.Metadata}
	}
	for _, row := range k.store.rows {
		s.Disk[*toHex(row.Key)] = *toHex(row.Value)
	}
	return s
}

// records returns a partition by offset, as a rig has it. The values of headers are in hex here, because a turn is no
// text.
func (s storedTask) records(tp client.TopicPartition) []consumer.Record {
	log := make([]consumer.Record, len(s.Topics[tp.Topic]))
	for i, stored := range s.Topics[tp.Topic] {
		if stored == nil {
			continue
		}
		log[i] = consumer.Record{Topic: tp.Topic, Partition: tp.Partition, Offset: int64(i), Key: fromHex(stored.Key),
			Value: fromHex(stored.Value), Timestamp: time.UnixMilli(stored.Time)}
		for _, h := range stored.Headers {
			log[i].Headers = append(log[i].Headers, consumer.Headers{{Key: h[0], Value: fromHex(&h[1])}}...)
		}
	}
	return log
}

// loadSaved is the reverse of save. With a disk the changelogs have only their offsets, so all rows must come from it.
func (k *rigTask) loadSaved(s storedTask) {
	for topic := range s.Topics {
		tp := client.TopicPartition{Topic: topic, Partition: k.number}
		k.logs[tp] = s.records(tp)
		if k.disk && strings.HasSuffix(topic, "-changelog") {
			clear(k.logs[tp])
		}
	}
	for topic, o := range s.Offsets {
		tp := client.TopicPartition{Topic: topic, Partition: k.number}
		k.committed[tp] = groupmember.Offset{At: o.Offset, Metadata: o.Metadata}
	}
	if !k.disk {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(s.Disk)) {
		k.store.rows = append(k.store.rows, storedRow{fromHex(&key), fromHex(new(s.Disk[key]))})
	}
}

// .ci/compat baseline runs this test.
func TestWriteReleasedSortedStreams(t *testing.T) {
	sample := writeSortedSample(t)
	continueSortedSample(t, sample)
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		require.NoError(t, os.MkdirAll(filepath.Join(to, "samples"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(to, "samples", sortedSampleFile), sample, 0o644))
	}
}

func TestReleasedSortedStreamsContinue(t *testing.T) {
	files, err := filepath.Glob("../../fakebroker/testdata/released/*/" + sortedSampleFile)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			continueSortedSample(t, text)
		})
	}
}

func continueSortedSample(t *testing.T, text []byte) {
	var tasks []storedTask
	require.NoError(t, json.Unmarshal(text, &tasks))
	requireRecordFormats(t, tasks)
	requireOffsetFormats(t, tasks)

	for _, disk := range []bool{false, true} {
		r := newSortedRig(t, true, disk)
		r.now += time.Hour.Milliseconds()
		for n, k := range r.tasks {
			k.loadSaved(tasks[n])
		}
		requireNotesAreUnderstood(r.tasks[0])
		sendAfterRestart(r)
		requireSortedSampleResults(r)
	}
}

// requireRecordFormats fails if a sample lacks a format that it is there for. It uses no decoder of the product.
func requireRecordFormats(t *testing.T, tasks []storedTask) {
	has := func(topic, what string, matches func(r consumer.Record) bool) {
		for _, s := range tasks {
			for _, r := range s.records(client.TopicPartition{Topic: topic}) {
				if r.Topic != "" && r.Value != nil && matches(r) {
					return
				}
			}
		}
		t.Errorf("%s of the sample has no %s", topic, what)
	}
	lastHeader := func(r consumer.Record) string {
		if len(r.Headers) == 0 {
			return ""
		}
		return r.Headers[len(r.Headers)-1].Key
	}
	isMark := func(r consumer.Record) bool { return lastHeader(r) == "__stream.mark" }

	has(sortedTopic, "record with a turn", func(r consumer.Record) bool { return lastHeader(r) == "__stream.turn" })
	has(sortedTopic, "mark with a turn", func(r consumer.Record) bool { return isMark(r) && len(r.Value) >= 37 })
	for topic, kinds := range map[string][]byte{"requests": {0, 1, 3}, "responses": {0, 1, 2}} {
		for _, kind := range kinds {
			has("app-owned-"+topic+"-repartition", fmt.Sprint("record of kind ", kind),
				func(r consumer.Record) bool { return !isMark(r) && r.Value[0] == kind })
		}
	}

	for _, store := range []string{"word", "expiring", "paused", "prices", "names", "owned", "owned-pairs"} {
		has("app-"+store+"-changelog", "row", func(consumer.Record) bool { return true })
	}
	keyEnds := func(suffix ...byte) func(consumer.Record) bool {
		return func(r consumer.Record) bool { return bytes.HasSuffix(r.Key, suffix) }
	}
	valueHas := func(size int) func(consumer.Record) bool {
		return func(r consumer.Record) bool { return len(r.Value) == size }
	}
	has("app-sliding-changelog", "open window", keyEnds(0, 0, 0, 0))
	has("app-sliding-changelog", "closed window", keyEnds(0, 0, 0, 1))
	has("app-prices-history-changelog", "earlier version", valueHas(8+1))
	has("app-prices-history-changelog", "empty row", valueHas(0))
	has("app-owned-pairs-changelog", "cursor", keyEnds(make([]byte, 16)...))
	has("app-owned-versions-changelog", "version of a row", valueHas(8))
	has("app-owned-versions-changelog", "version of a deleted row", valueHas(16))
}

func requireOffsetFormats(t *testing.T, tasks []storedTask) {
	reader := tasks[hash.Partition([]byte("x"), 2)]
	require.Regexp(t, `^done=.`, reader.Offsets[sortedTopic].Metadata)
	require.Regexp(t, `^2 .* =read/`+sortedTopic+`/\d,\d+,\d+,1\b`, reader.Offsets["app-tasks"].Metadata)

	for _, entry := range []string{"sliding=sliding/1000,", "expiring=table,", "prices-history=history,",
		"owned-pairs=pairs,", "owned-versions=versions", "=plan,", "=loaded/names", "=turn/" + sortedTopic + ",",
		"=rows/sliding,", "=read/events/0,", "=gone/paused/window/1000/1000,"} {
		require.Contains(t, tasks[0].Offsets["app-tasks"].Metadata, " "+entry)
	}
}

// requireNotesAreUnderstood checks the notes that change no result of this sample.
func requireNotesAreUnderstood(k *rigTask) {
	last, err := machine.ParseMetadata(k.committed[client.TopicPartition{Topic: "app-tasks"}].Metadata)
	k.must(err)
	_, described := last.Description()
	require.True(k.t, described)

	unused, errs := k.layout.Plan.CheckStores(last.Stores, func(string) bool { return true })
	require.Empty(k.t, unused)
	require.Empty(k.t, errs)
	require.NotEmpty(k.t, machine.NewState(k.layout, k.number, nil, k.now).Shortfalls(last), "lost rows are noticed")

	events := client.TopicPartition{Topic: "events"}
	offsets := maps.Clone(k.committed)
	delete(offsets, events)
	_, err = k.layout.Recover(k.number, offsets, last)
	k.must(err)
	require.Equal(k.t, k.committed[events].At, offsets[events].At, "a lost offset comes back")

	k.takeOver()
	next, err := machine.ParseMetadata(k.core.Offsets(true, 0)[client.TopicPartition{Topic: "app-tasks"}].Metadata)
	k.must(err)
	times := []int64{sampleStart + 1300, sampleStart + 1300, -1, sampleStart + 300}
	require.Equal(k.t, times, next.Stores["paused"].Numbers, "a store that comes back has its times")
}

// sendAfterRestart sends records whose results depend on what was stored. Four results are missing, for late records.
func sendAfterRestart(r *rig) {
	r.tasks[0].sendLetter(8)
	r.sendRow("visits", "ann", "hello", 1000)
	r.sendRow("customers", "d", "D2", 1000)

	r.sendRow("events", "m", "e0", -4500) // late for both kinds of window, if they know their time
	r.sendRow("events", "k", "e5", 1500)
	r.sendRow("events", "n", "e6", 9000)

	r.sendRow("prices", "q", "9", -8700) // late, because it would undo a forgotten delete
	r.sendRow("prices", "r", "8", 150)   // ends at the empty row
	r.workBriefly()

	for _, after := range []int64{-8500, 0, 200, 400, 600} { // the first is late, because its version is forgotten
		r.sendRow("sales", "p", "sale", after)
	}
	r.sendRow("sales", "r", "sale", 170)
	r.sendRow("sales", "r", "sale", 250)
	r.settle()
}

// requireSortedSampleResults compares all results, those from before the restart too.
func requireSortedSampleResults(r *rig) {
	got := map[string][]string{}
	for _, topic := range []string{"words", "slid", "expired", "resumed", "priced", "greeted"} {
		for _, record := range r.read(topic, 0) {
			value := record.Value
			var start, end int64
			var sum string
			if _, err := fmt.Sscan(string(value), &start, &end, &sum); err == nil {
				value = fmt.Appendf(nil, "%d..%d %s", start-sampleStart, end-sampleStart, sum)
			}
			after := record.Timestamp.UnixMilli() - sampleStart
			got[topic] = append(got[topic], fmt.Sprintf("%s %s @%d", record.Key, orNull(value), after))
		}
	}
	require.Equal(r.t, map[string][]string{
		"words": {"x x1 @100", "x x1x2 @200", "x x1x2x3 @300", "x x1x2x3x4 @400", "x x1x2x3x4x5 @500",
			"x x1x2x3x4x5x6 @600", "x x1x2x3x4x5x6x7 @700", "x x1x2x3x4x5x6x7x8 @800"},
		"slid": {"k -900..100 e1 @100", "k -400..600 e1e2 @600", "k 101..1101 e2 @600", "k 200..1200 e2e3 @1200",
			"l 300..1300 e4 @1300", "k 500..1500 e2e3e5 @1500", "k 601..1601 e3e5 @1500", "k 1201..2201 e5 @1500"},
		"expired": {"k e1 @100", "k e1e2 @600", "k e1e2e3 @1200", "l e4 @1300", "m e0 @-4500", "m null @-2500",
			"k e1e2e3e5 @1500", "l null @3300", "k null @3500", "n e6 @9000", "n null @11000"},
		"resumed": {"k 0..1000 e1e2 @600", "k 1000..2000 e3e5 @1500", "l 1000..2000 e4 @1300"},
		"priced": {"p sale 2 @0", "r sale 8 @170", "p sale 3 @200", "r sale - @250", "p sale - @400",
			"p sale 4 @600"},
		"greeted": {"ann hello ANN @1000"},
	}, got, "from disk: %v", r.disk)
	require.EqualValues(r.t, 4, r.late)

	want := map[string]string{"stays": "d D2", "moves": "c C2", "orphan1": "none -", "orphan2": "none -",
		"deleted1": "null", "deleted2": "null", "deleted3": "null"}
	for n := range bulkOrders {
		want[fmt.Sprint(n)] = "c C2"
	}
	rows := map[string]string{}
	for _, record := range r.read("owned", 0) {
		rows[string(record.Key)] = orNull(record.Value)
		if string(record.Value) == "c C2" && string(record.Key) != "moves" { // one has the headers from the cursor
			require.Equal(r.t, consumer.Headers{{Key: "h", Value: []byte("C2")}}, record.Headers)
		}
	}
	require.Equal(r.t, want, rows, "from disk: %v", r.disk)
}
