package stream_test

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// rig drives the tasks of an App as workers do, without a broker, goroutines or a real clock.
type rig struct {
	t      testing.TB
	layout *machine.Layout
	now    int64
	// logs has the committed records. An offset is an index. A record without a topic is a transaction marker.
	logs  map[client.TopicPartition][]consumer.Record
	tasks []*rigTask
	rand  *rand.Rand
	faults
	late    int64
	seeks   int                           // of inputs that sort
	fetched int                           // records
	dropped func(r *consumer.Record) bool // records that are not written; may be nil
}

// faults says how a rig disturbs its tasks. A number n is a chance of one in n, and zero is never.
type faults struct {
	disk                   bool
	abort, yield, restore  int
	longTransaction, fetch int // fetch: a partition's records do not come in this turn
}

// rigTask is a task with its transaction. It is the task's machine.Env.
type rigTask struct {
	*rig
	number    int32
	store     *sortedMap // nil for state in memory
	state     *machine.State
	core      *machine.Task // nil before the first turn
	committed machine.Offsets
	poison    machine.Poison

	written  []consumer.Record
	position []int64 // by input
	needs    machine.Needs
	first    int // the part that goes first

	speed, steps int // calls of Yield in a step; a speed of zero has no limit
	markedAt     map[string]int64
}

// newRig lays an App out. An input that is not among partitions has one.
func newRig(t testing.TB, a *stream.App, partitions map[string]int32, f faults, seed uint64) *rig {
	plan, err := hooks.Of(a).Plan()
	require.NoError(t, err)
	existing := map[string]machine.Topic{}
	for _, in := range plan.Inputs {
		if in.Writer == nil {
			existing[in.Topic] = machine.Topic{Partitions: 1}
		}
	}
	for topic, n := range partitions {
		existing[topic] = machine.Topic{Partitions: n}
	}
	// The clock starts before all event times, so that it fires no timer unless a test sets it.
	r := &rig{t: t, now: 1_000_000, logs: map[client.TopicPartition][]consumer.Record{}, faults: f,
		rand: rand.New(rand.NewPCG(seed, 1))}
	r.layout, err = machine.NewLayout(plan, existing)
	require.NoError(t, err)
	for n := range r.layout.Tasks {
		k := &rigTask{rig: r, number: n, committed: machine.Offsets{}, poison: machine.Poison{}}
		if r.tasks = append(r.tasks, k); f.disk {
			k.store = &sortedMap{}
		}
	}
	return r
}

func (r *rig) chance(n int) bool { return n > 0 && r.rand.IntN(n) == 0 }

func (r *rig) must(err error) {
	if err != nil {
		r.t.Helper()
		r.t.Fatal(err)
	}
}

func (r *rig) append(record consumer.Record) {
	tp := record.TopicPartition()
	record.Offset = int64(len(r.logs[tp]))
	r.logs[tp] = append(r.logs[tp], record)
}

// send writes a record to the partition of its key.
func (r *rig) send(topic string, key, value []byte, at int64) {
	partition := hash.Partition(key, r.layout.Topics[topic].Partitions)
	r.append(consumer.Record{Topic: topic, Partition: partition, Key: key, Value: value, Timestamp: time.UnixMilli(at)})
}

// read returns the records of partition 0 from an offset on, without markers and marks. Outputs have no other.
func (r *rig) read(topic string, from int) (list []consumer.Record) {
	for _, record := range r.logs[client.TopicPartition{Topic: topic}][from:] {
		if record.Topic != "" && !machine.IsMark(&record) {
			list = append(list, record)
		}
	}
	return list
}

// settle lets the tasks work until none of them wants to within an hour. Each round takes a second.
func (r *rig) settle() {
	for range 1000 {
		r.now += 1000
		busy := false
		for _, k := range r.tasks {
			if k.hasWorkBy(r.now + time.Hour.Milliseconds()) {
				busy = true
				k.iterate()
			}
		}
		if !busy {
			return
		}
	}
	r.t.Fatal("the tasks do not come to rest")
}

// hasWorkBy reports whether a worker would step the task by a time.
func (k *rigTask) hasWorkBy(at int64) bool {
	if k.core == nil || k.needs.Wake <= at || len(k.needs.Confirm) > 0 {
		return true
	}
	for i, in := range k.core.Inputs {
		if k.position[i] < int64(len(k.logs[in.TopicPartition])) {
			return true
		}
	}
	return false
}

func (k *rigTask) Yield() bool {
	k.steps++
	return k.speed > 0 && k.steps > k.speed || k.chance(k.yield)
}

func (k *rigTask) Overdue() bool { return k.Yield() && k.chance(2) }

func (k *rigTask) Decide(f *machine.Failure) {
	f.Diverted, f.Attempts = consumer.IsPermanent(f.Err) && k.layout.Plan.DeadLetter != "", 1
}

func (k *rigTask) Succeeded() {}

func (k *rigTask) Write(r producer.Record) error {
	partition, _ := r.Partition()
	record := consumer.Record{Topic: r.Topic, Partition: max(partition, 0), Key: bytes.Clone(r.Key),
		Value: bytes.Clone(r.Value), Headers: slices.Clone(r.Headers), Timestamp: r.Timestamp}
	for i, h := range record.Headers {
		record.Headers[i].Value = bytes.Clone(h.Value)
	}
	if r.Timestamp.IsZero() {
		record.Timestamp = time.UnixMilli(k.now)
	}
	if machine.IsMark(&record) && partition == 0 {
		if last, ok := k.markedAt[r.Topic]; ok && k.now/100 == last/100 {
			k.t.Fatalf("task %d wrote two marks to %s within %d ms", k.number, r.Topic, k.now-last)
		}
		k.markedAt[r.Topic] = k.now
	}
	if k.dropped == nil || !k.dropped(&record) {
		k.written = append(k.written, record)
	}
	return nil
}

// turn fetches, steps, and ends the transaction in one of the ways that the faults allow.
func (k *rigTask) iterate() {
	if k.core == nil {
		k.takeOver()
	}
	k.poll()
	more, aborts := k.step()
	switch changed := k.core.Changed(); {
	case k.chance(k.restore):
		if changed && !aborts && k.chance(2) { // the worker dies after its commit
			k.publish()
		}
		k.takeOver()
		more = true
	case aborts || changed && k.chance(k.abort):
		k.state.RollBack()
		k.startAgain()
		more = true
	case changed && k.chance(k.longTransaction):
		more = true
	case changed:
		k.publish()
		k.must(k.core.Committed(k.now))
	}
	for i, in := range k.core.Inputs {
		if to, moved := in.Seek(); moved {
			k.position[i] = to.Offset
			k.seeks++
		}
	}
	if k.needs = k.core.Plan(k.now); more {
		k.needs.Wake = k.now
	}
}

func (k *rigTask) step() (more, aborts bool) {
	for i := range k.core.StageTasks {
		k.steps = 0
		at := (k.first + i) % len(k.core.StageTasks)
		more, failure := k.core.StageTasks[at].Step(k.now)
		if failure != nil && !failure.Diverted && !failure.Postponed {
			k.t.Fatalf("task %d: %v", k.number, failure)
		}
		if more || failure != nil {
			k.first = at + 1
			return true, failure != nil
		}
	}
	return false, false
}

func (k *rigTask) poll() {
	for i, in := range k.core.Inputs {
		log, asked := k.logs[in.TopicPartition], k.now
		if !k.chance(k.fetch) {
			end := int64(len(log))
			if k.fetch > 0 {
				end = min(end, k.position[i]+1+k.rand.Int64N(40))
			}
			isMarker := func(r consumer.Record) bool { return r.Topic == "" }
			if records := slices.DeleteFunc(slices.Clone(log[k.position[i]:end]), isMarker); len(records) > 0 {
				in.Add(records, k.now)
				k.fetched += len(records)
			}
			k.position[i] = end
			in.Received(end)
		}
		if !slices.Contains(k.needs.Confirm, in.TopicPartition) {
			asked -= 500 // by a fetch that has waited for records
		}
		in.Confirm(int64(len(log)), asked)
	}
}

// publish commits the transaction in the logs.
func (k *rigTask) publish() {
	var touched []client.TopicPartition
	write := func(r consumer.Record) {
		if k.append(r); !slices.Contains(touched, r.TopicPartition()) {
			touched = append(touched, r.TopicPartition())
		}
	}
	for _, r := range k.written {
		write(r)
	}
	for _, table := range k.state.Tables {
		table.Changes(func(key, value []byte, at int64, last bool) {
			write(consumer.Record{Topic: table.Topic, Partition: table.Partition, Key: bytes.Clone(key),
				Value: bytes.Clone(value), Timestamp: time.UnixMilli(at)})
			if last {
				table.Reached(int64(len(k.logs[table.TopicPartition])))
			}
		})
	}
	for _, tp := range touched {
		k.logs[tp] = append(k.logs[tp], consumer.Record{})
	}
	maps.Copy(k.committed, k.core.Offsets(false, 0))
	k.written, k.late = k.written[:0], k.late+k.core.Counts.Late
}

// takeOver starts the task in a new process. That has the disk, or now and then an empty one.
func (k *rigTask) takeOver() {
	var disk machine.Disk
	if k.store != nil {
		if disk = k.store; k.core != nil && k.chance(4) {
			k.store.rows = nil
		}
	}
	k.state = machine.NewState(k.layout, k.number, disk, k.now)
	for _, table := range k.state.Tables {
		log := k.logs[table.TopicPartition]
		for _, r := range log[table.Position():] {
			if r.Topic != "" {
				k.must(table.Restore(r.Offset, r.Key, r.Value, r.Timestamp.UnixMilli()))
			}
		}
		table.Reached(int64(len(log)))
	}
	k.must(k.state.Commit())
	k.start()
}

func (k *rigTask) start() {
	var err error
	k.core, err = machine.NewTask(k.layout, k.number, k.state, k.committed, k.poison, k)
	k.must(err)
	k.written, k.position, k.markedAt = nil, nil, map[string]int64{}
	for _, in := range k.core.Inputs {
		k.position = append(k.position, k.committed[in.TopicPartition].At)
	}
}

// startAgain is start after an abort.
func (k *rigTask) startAgain() {
	old, position := k.core, k.position
	k.start()
	for i, in := range k.core.Inputs {
		if in.Inherit(old.Inputs[i]) {
			k.position[i] = position[i]
		}
	}
}

// appendNumbers appends numbers of 8 bytes, as rows and marks have them.
func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// number reads the first 8 bytes.
func number[T string | []byte](b T) int64 { return int64(binary.BigEndian.Uint64([]byte(b))) }

// sortedMap is a Store.
type sortedMap struct{ rows []storedRow }

type storedRow struct{ Key, Value []byte }

func (m *sortedMap) search(key []byte) (int, bool) {
	return slices.BinarySearchFunc(m.rows, key, func(r storedRow, key []byte) int { return bytes.Compare(r.Key, key) })
}

func (m *sortedMap) Get(key []byte) ([]byte, error) {
	if i, found := m.search(key); found {
		return bytes.Clone(m.rows[i].Value), nil
	}
	return nil, nil
}

func (m *sortedMap) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	for i, _ := m.search(from); i < len(m.rows) && bytes.Compare(m.rows[i].Key, to) < 0; i++ {
		key, value := bytes.Clone(m.rows[i].Key), bytes.Clone(m.rows[i].Value)
		more := yield(key, value)
		clear(key) // they are valid only during the call
		if clear(value); !more {
			break
		}
	}
	return nil
}

func (m *sortedMap) Apply(rows map[string][]byte) error {
	for key, value := range rows {
		i, found := m.search([]byte(key))
		if found {
			m.rows = slices.Delete(m.rows, i, i+1)
		}
		if value != nil {
			m.rows = slices.Insert(m.rows, i, storedRow{[]byte(key), bytes.Clone(value)})
		}
	}
	return nil
}
