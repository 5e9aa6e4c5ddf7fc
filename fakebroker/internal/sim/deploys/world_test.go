//go:build explore

package deploys

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

const (
	group = "billing"

	sessionTimeout  = 10 * sec
	maxPollInterval = 30 * sec
	settleTime      = 25 * sec // after a rollout, each topic has been started within this time
	progressLimit   = 10 * time.Minute
)

// record is one record that was written.
type record struct {
	consumer.TopicPartition
	id      int
	offset  int64
	padding int // the bytes of its value after its id
	written time.Time
	history bool // it is older than the group

	owed        bool // the group must process it
	done        bool
	replayed    bool // a Seek has asked for it again
	failed      bool
	everDone    bool
	overwritten bool   // see noteRepeat
	retryTopic  string // where it went when it failed
	delays      int    // how often it will still ask for longDelay
	notBefore   time.Time

	readThoughOld bool // see noteOldRecord
}

// world is one run of a program.
type world struct {
	program
	scene
	pods  [][]*member
	input batching

	// mu protects these.
	members    []*member
	records    []*record
	partitions map[string]int32
	started    map[string]bool // the topics in which the group has its place
	replaced   bool
	keyIsBack  bool

	halfway      chan struct{} // closed after untilHalfway more records of a backlog
	untilHalfway int
}

// run carries out a program, and returns its first finding, or "".
func run(t *testing.T, p program) (finding, trace string) {
	w := &world{program: p, pods: make([][]*member, p.Pods), partitions: map[string]int32{}, started: map[string]bool{}}
	synctest.Test(t, func(t *testing.T) {
		w.begin(t)
		defer w.cancel()
		w.startCluster()
		defer w.checkOldRecords()
		defer w.stopAll(true)

		for i, r := range p.Releases {
			w.log("release %d", i)
			w.input = r.Input
			w.rollOut(r)
			sleep(w.ctx, settleTime)
			for _, topic := range r.Topics {
				w.locked(func() { w.started[topic] = true })
			}
			w.write(allTopics...)
			if r.Backlog > 0 {
				w.outage(r)
			}
			w.follow(r, p.Releases[i+1:])
		}
		w.locked(func() { w.keyIsBack = true })
		w.checkProgress()
	})
	return w.finding, w.trace.String()
}

func (w *world) startCluster() {
	opts := []fakebroker.Option{brokerProperties(), fakebroker.Topic("retry-a", 1),
		fakebroker.Topic("retry-b", 3), fakebroker.GroupConfig(group, "share.auto.offset.reset", "earliest")}
	for _, topic := range allTopics {
		opts = append(opts, fakebroker.Topic(topic, 3))
		w.partitions[topic] = 3
	}
	w.k = fakebroker.Start(w.t, opts...)

	w.write(allTopics...)
	for _, in := range w.records {
		in.history = true
	}
	if w.Migrated {
		time.Sleep(time.Minute)
		w.commitAsAnotherClient()
	}
}

// commitAsAnotherClient leaves the offsets of a client that commits only partitions of which it has had records.
func (w *world) commitAsAnotherClient() {
	w.write(allTopics...)
	offsets := map[consumer.TopicPartition]admin.NewOffset{}
	for _, in := range w.records {
		in.history = true
		if in.Partition == 1 {
			offsets[in.TopicPartition] = admin.NewOffset{Offset: in.offset + 1}
		}
	}
	w.administer(func(a *admin.Admin) error { return second(a.AlterGroupOffsets(w.t.Context(), group, offsets)) })
}

func (w *world) administer(f func(*admin.Admin) error) {
	cl := w.newClient("operator")
	defer cl.Close()
	require.NoError(w.t, f(admin.New(cl)))
}

// write adds four records to each partition of some topics.
func (w *world) write(topics ...string) { w.writeEach(4, 0, topics...) }

// writeEach adds records with so many bytes of padding to each partition of some topics.
func (w *world) writeEach(records, padding int, topics ...string) {
	cl := w.newClient("writer")
	defer cl.Close()
	p, err := producer.New(cl, w.input.options()...)
	require.NoError(w.t, err)

	for _, topic := range topics {
		for i := range records * int(w.partitionsOf(topic)) {
			in := w.newRecord(consumer.TopicPartition{Topic: topic, Partition: int32(i / records)}, padding)
			r := producer.Record{Topic: topic, Key: w.keyOf(in), Value: in.value()}
			if in.Partition >= 3 { // a backfill
				r.Timestamp = w.began.Add(-time.Hour)
			}
			require.NoError(w.t, p.Submit(w.t.Context(), r.To(in.Partition), nil))
			if w.input.endsBatch(i%records + 1) {
				require.NoError(w.t, p.Flush(w.t.Context()))
			}
		}
	}
	require.NoError(w.t, p.Flush(w.t.Context()))
}

func (w *world) newRecord(tp consumer.TopicPartition, padding int) *record {
	w.mu.Lock()
	defer w.mu.Unlock()
	// A consumer that is no member cannot tell a partition that was added while it was stopped.
	unknown := w.assigns() && tp.Partition >= 3
	in := &record{TopicPartition: tp, id: len(w.records), padding: padding, written: time.Now()}
	in.owed = !w.Latest || (w.started[tp.Topic] && !unknown)
	for _, earlier := range w.records {
		if earlier.TopicPartition == tp && earlier.offset >= 0 {
			in.offset++
		}
	}
	w.records = append(w.records, in)
	return in
}

func (w *world) rollOut(r release) {
	if r.Rollout == "stop" || r.Rollout == "kill" {
		w.stopAll(r.Rollout == "kill")
	}
	if r.Grows {
		w.locked(func() { w.partitions["orders"]++ })
		more := admin.MorePartitions{Topic: "orders", Total: int(w.partitionsOf("orders"))}
		w.administer(func(a *admin.Admin) error { return second(a.CreatePartitions(w.t.Context(), more)) })
	}
	w.write(allTopics...)

	for i := range w.pods {
		if r.Rollout == "backward" {
			i = len(w.pods) - 1 - i
		}
		w.stop(i, false)
		w.startPod(i, r)
		sleep(w.ctx, 2*sec)
	}
}

func (w *world) startPod(pod int, r release) {
	lists := [][]string{r.Topics}
	if r.Subscribe == "split" {
		lists = slices.Collect(slices.Chunk(r.Topics, 1))
	}
	for n, topics := range lists {
		w.pods[pod] = append(w.pods[pod], w.start(fmt.Sprintf("pod%d-%d", pod, n), r, topics))
	}
}

func (w *world) stop(pod int, kill bool) {
	for _, m := range w.pods[pod] {
		m.stop(kill)
	}
	w.pods[pod] = nil
}

func (w *world) stopAll(kill bool) {
	for pod := range w.pods {
		w.stop(pod, kill)
	}
}

// follow lets the release work for a while, and carries out its event. rest are the releases after it.
func (w *world) follow(r release, rest []release) {
	switch {
	case r.Then == "seek" && !w.shares() && !w.Latest && !w.wasReplaced():
		w.replay(r, rest)
	case r.Then == "replace" && slices.Contains(r.Topics, "orders"):
		w.replace()
	case r.Then == "later" && w.shares() && len(rest) == 0:
		sleep(w.ctx, settleTime)
		w.write("refunds")
		w.locked(func() { w.records[len(w.records)-1].delays = 3 })
	}
	sleep(w.ctx, 2*sec)
}

// replay seeks to the beginning. Only a commit can tell the next release of that.
func (w *world) replay(r release, rest []release) {
	sleep(w.ctx, 2*settleTime)
	if r.has("ManualCommit") || r.has("UntilEnd") || (len(rest) > 0 && rest[0].Rollout == "kill") {
		return
	}
	m := w.pods[0][0]
	parts := m.partitions()
	w.log("%s seeks to the beginning of %v", m.name, parts)
	w.locked(func() {
		for _, in := range w.records {
			if in.done && in.offset >= 0 && slices.Contains(parts, in.TopicPartition) {
				in.done, in.replayed = false, true
				in.retryTopic = ""
			}
		}
	})
	require.NoError(w.t, m.c.SeekToBeginning(parts...))
}

func (w *world) replace() {
	w.log("orders is replaced")
	w.locked(func() {
		w.replaced = true
		for _, in := range w.records {
			if in.Topic == "orders" {
				in.owed, in.offset = false, -1
			}
		}
	})
	w.administer(func(a *admin.Admin) error { return second(a.DeleteTopics(w.t.Context(), "orders")) })
	spec := fakebroker.TopicSpec{Name: "orders", Partitions: int(w.partitionsOf("orders"))}
	require.NoError(w.t, w.k.CreateTopic(w.t.Context(), spec))

	// OnCommit may yet report a commit for the old topic, which must not be held against the new records.
	time.Sleep(ms)
	w.checkNoOffsets("orders")
	w.write("orders")
	sleep(w.ctx, 2*settleTime)
}

func (w *world) partitionsOf(topic string) (n int32) {
	w.locked(func() { n = w.partitions[topic] })
	return n
}

func (w *world) wasReplaced() (yes bool) {
	w.locked(func() { yes = w.replaced })
	return yes
}

func (w *world) recordOf(r consumer.Record) (in *record) {
	digits, _, _ := bytes.Cut(r.Value, []byte(":"))
	id, err := strconv.Atoi(string(digits))
	require.NoError(w.t, err)
	w.locked(func() { in = w.records[id] })
	return in
}
