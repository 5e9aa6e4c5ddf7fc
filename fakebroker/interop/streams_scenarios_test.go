package interop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// scene is a stream application on Apache Kafka, with the topics in, rows, out and dead.
type scene struct {
	streamApp
	t *testing.T
}

type (
	textStream = *stream.Stream[string, string]
	textRecord = stream.Record[string, string]
)

// Package txn/stream has these scenarios on the built-in broker, in virtual time.
func TestStreamScenarios(t *testing.T) {
	long(t)
	t.Parallel()
	for name, play := range map[string]func(scene){
		"an unwinding handler":     scene.unwindingHandler,
		"a deleted changelog":      scene.deletedChangelog,
		"a backlog of payments":    scene.backlogOfPayments,
		"times in whole seconds":   scene.wholeSeconds,
		"a host that is ahead":     scene.hostAhead,
		"a row with two inputs":    scene.rowWithTwoInputs,
		"a skipped record":         scene.skippedRecord,
		"keys of another spelling": scene.otherSpelling,
		"an input that grows":      scene.grownInput,
		"a tombstone of yesterday": scene.oldTombstone,
		"a load with a tombstone":  scene.loadWithTombstone,
		"pairs with a tombstone":   scene.pairsWithTombstone,
		"a longer Grace":           scene.longerGrace,
		"a producer that lags":     scene.laggingProducer,
		"a deleted group":          scene.deletedGroup,
		"a new Regroup":            scene.newRegroup,
		"a late result":            scene.lateResult,
		"a large record":           scene.largeRecord,
		"a refused result":         scene.refusedResult,
		"a quiet table":            scene.quietTable,
		"a producer of sarama":     scene.saramaBegins,
		"a Repartition in a Merge": scene.repartitionInMerge,
		"a redrive":                scene.redrive,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(scene{newStreamApp(t, newClient(t, kafkaAddr), "scene", 4, "in", "rows", "out", "dead"), t})
		})
	}
}

func (s scene) app(describe func(app *stream.App, in textStream), opts ...stream.Option) *stream.App {
	app := stream.New(s.name, append(opts, stream.DeadLetter(s.topic("dead")))...)
	describe(app, stream.From[string, string](app, s.topic("in")))
	return app
}

// runUntil runs an application until something holds, or it ends. It returns the error of the latter.
func (s scene) runUntil(app *stream.App, holds func() bool) error {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- app.Run(ctx, s.cl) }() // ends with ctx
	eventually(s.t, "the application is done", func() bool {
		time.Sleep(200 * time.Millisecond)
		return len(ended) > 0 || holds()
	})
	cancel()
	if err := <-ended; err != context.Canceled {
		return err
	}
	return nil
}

// runFor runs an application until "out" and "dead" have some records together.
func (s scene) runFor(app *stream.App, records int) {
	done := func() bool { return len(s.lines(s.t, "out"))+len(s.lines(s.t, "dead")) >= records }
	require.NoError(s.t, s.runUntil(app, done))
}

func (s scene) requireRefusal(app *stream.App, text string) {
	require.ErrorContains(s.t, s.runUntil(app, func() bool { return false }), text)
}

// send writes records to a topic, in order.
func (s scene) send(topic string, records ...producer.Record) {
	p, err := producer.New(s.cl, producer.Linger(0), producer.MaxRequestSize(4<<20), producer.Compression(producer.Gzip))
	require.NoError(s.t, err)
	for _, r := range records {
		r.Topic = s.topic(topic)
		_, err := p.Send(s.t.Context(), r)
		require.NoError(s.t, err)
	}
	require.NoError(s.t, p.Shutdown(s.t.Context()))
}

func textAt(key, value string, at time.Time) producer.Record {
	return producer.Record{Key: []byte(key), Value: []byte(value), Timestamp: at}
}

func (s scene) sendKeys(count int) {
	s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
		for i := range count {
			send("in", fmt.Sprint(i), "v", time.Now())
		}
	})
}

func countOf(n int, _ string) int { return n + 1 }

// counter writes the counts of its keys as text.
func (s scene) counter(repartition bool, after func()) *stream.App {
	return s.app(func(_ *stream.App, in textStream) {
		if repartition {
			in = in.Repartition("moved")
		}
		stream.Map(in.Count("counts").Changes(), func(r stream.Record[string, int64], emit func(string)) error {
			emit(fmt.Sprint(r.Value))
			after()
			return nil
		}).To(s.topic("out"))
	})
}

func (s scene) unwindingHandler() {
	s.sendKeys(1)
	for range 2 {
		s.requireRefusal(s.counter(false, runtime.Goexit), "Goexit") // a panic would end the test
	}
	s.runFor(s.counter(false, func() {}), 1)
	require.Equal(s.t, []string{"0 1"}, s.lines(s.t, "out"))
}

func (s scene) deletedChangelog() {
	app, adm, changelog := s.counter(false, func() {}), admin.New(s.cl), s.topic("counts-changelog")
	s.sendKeys(10)
	var deleted time.Time
	_ = s.runUntil(app, func() bool { // it may end by itself
		if deleted.IsZero() && len(s.lines(s.t, "out")) == 10 {
			_, err := adm.DeleteTopics(s.t.Context(), changelog)
			require.NoError(s.t, err)
			deleted = time.Now()
			s.sendKeys(10)
		}
		return !deleted.IsZero() && time.Since(deleted) > 5*time.Second
	})
	s.requireRefusal(app, "was deleted, and the state")
	createTopic(s.t, s.cl, admin.NewTopic{Name: changelog, Partitions: s.partitions, Replicas: 1})
	s.requireRefusal(app, "rows that were committed")
}

func (s scene) backlogOfPayments() {
	var want []string
	s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
		for i := range 300 {
			at := time.Now().Add(-time.Hour + time.Duration(i)*100*time.Millisecond)
			send("in", fmt.Sprint("buyer", i%17), fmt.Sprint("order ", i), at)
			if i%10 == 0 {
				want = append(want, fmt.Sprint(i, " unpaid"))
			} else {
				send("rows", fmt.Sprint("payer", i%13), fmt.Sprint("paid ", i), at.Add(3*time.Second))
			}
		}
	})
	s.runFor(s.app(func(app *stream.App, in textStream) {
		id := func(v string) string { return strings.Fields(v)[1] }
		payments := stream.KeyBy(stream.From[string, string](app, s.topic("rows")), "payments", id)
		remind := func(r textRecord, state *stream.State[bool], emit func(string)) error {
			state.Wake = time.Time{}
			if state.Woke {
				emit("unpaid")
			} else if strings.HasPrefix(r.Value, "order") {
				state.Wake = r.Time.Add(30 * time.Minute)
			}
			return nil
		}
		stream.Process(stream.KeyBy(in, "orders", id).Merge(payments), "unpaid", remind).To(s.topic("out"))
	}, stream.Workers(2)), len(want))
	requireSameLines(s.t, "reminders", want, s.lines(s.t, "out"))
}

// rowWithTwoInputs makes each address just before its order, with a producer that lingers. The copy behind the
// repartition must end with the address.
func (s scene) rowWithTwoInputs() {
	const orders = 100
	app := s.app(func(app *stream.App, in textStream) {
		addresses := stream.From[string, string](app, s.topic("rows")).Table("addresses")
		both := stream.JoinTables(in.Table("orders"), addresses, "both", func(order, address *string) (string, bool) {
			if order == nil || address == nil {
				return *cmp.Or(order, address) + " alone", true
			}
			return *order + " joined", true
		})
		id := func(v string) string { return strings.Fields(v)[0] }
		stream.KeyBy(both.Changes(), "id", id).Table("copy").Changes().To(s.topic("out"))
	})
	quick, err := producer.New(s.cl, producer.Linger(0))
	require.NoError(s.t, err)
	defer quick.Close()
	slow, err := producer.New(s.cl, producer.Linger(100*time.Millisecond))
	require.NoError(s.t, err)
	defer slow.Close()

	sent := false
	require.NoError(s.t, s.runUntil(app, func() bool {
		for i := 0; i < orders && !sent && app.Ready(); i++ {
			r := textAt(fmt.Sprint(i), fmt.Sprint(i), time.Now())
			r.Topic = s.topic("rows")
			require.NoError(s.t, slow.Submit(s.t.Context(), r, nil))
			r.Topic, r.Timestamp = s.topic("in"), r.Timestamp.Add(2*time.Millisecond)
			require.NoError(s.t, quick.Submit(s.t.Context(), r, nil))
			time.Sleep(20 * time.Millisecond)
			sent = i == orders-1
		}
		return len(s.lines(s.t, "out")) == 2*orders
	}))

	last := map[string]string{}
	s.each(s.t, "out", func(r consumer.Record) { last[string(r.Key)] = string(r.Value) })
	for id, row := range last {
		assert.Equal(s.t, id+" joined", row)
	}
}

// skippedRecord follows the advice of the error. The first record still waits when the second one fails.
func (s scene) skippedRecord() {
	at := time.Now().Add(-time.Minute)
	s.send("in", textAt("c", "last", at.Add(2*time.Second)).To(0), textAt("b", "bad", at.Add(time.Second)).To(0),
		textAt("a", "first", at).To(0))
	app := s.app(func(app *stream.App, in textStream) {
		rows := stream.From[string, string](app, s.topic("rows")).Table("rows")
		joined := stream.Join(in, rows, func(v string, _ *string) (string, bool) { return v, true })
		stream.Map(joined, func(r textRecord, emit func(string)) error {
			if r.Value == "bad" {
				return errors.New("bad")
			}
			emit(r.Value)
			return nil
		}).To(s.topic("out"))
	})
	s.requireRefusal(app, ":0 --to-offset 2 --execute")
	_, err := admin.New(s.cl).ResetGroupOffsets(s.t.Context(), s.name, admin.AtOffset(2), admin.TopicPartition{Topic: s.topic("in")})
	require.NoError(s.t, err)
	s.runFor(app, 2)
	requireSameLines(s.t, "results", []string{"a first", "c last"}, s.lines(s.t, "out"))
}

func (s scene) wholeSeconds() {
	s.payOrders(0, stream.EventTime(func(v string) time.Time { return dateOf(strings.Fields(v)[2]) }))
}

func (s scene) hostAhead() { s.payOrders(2 * time.Second) }

// payOrders writes ten orders a second while the application runs. Each is paid 0.4 s later, under another key. A host
// whose clock is ahead writes other orders.
func (s scene) payOrders(ahead time.Duration, opts ...stream.Option) {
	const orders, paidAfter = 100, 4
	app := s.app(func(_ *stream.App, in textStream) {
		byID := stream.KeyBy(in, "id", func(v string) string { return strings.Fields(v)[0] })
		states := stream.Fold(byID, "states", func(all, v string) string { return all + strings.Fields(v)[1] })
		states.Changes().Filter(func(all string) bool { return len(all) > len("open") }).To(s.topic("out"))
	}, opts...)
	write := func() {
		s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
			for i := range orders + paidAfter {
				now := time.Now()
				send("in", fmt.Sprint("buyer", i), fmt.Sprint(i, " open ", dated(now)), now)
				send("in", fmt.Sprint("payer", i), fmt.Sprint(i-paidAfter, " paid ", dated(now)), now)
				send("in", fmt.Sprint("other", i), fmt.Sprint("other", i, " open ", dated(now)), now.Add(ahead))
				time.Sleep(100 * time.Millisecond)
			}
		})
	}

	once := sync.OnceFunc(write)
	require.NoError(s.t, s.runUntil(app, func() bool {
		if app.Ready() && len(app.Status()) > 0 {
			once()
		}
		return len(s.lines(s.t, "out")) == orders
	}))
	for _, line := range s.lines(s.t, "out") {
		require.True(s.t, strings.HasSuffix(line, " openpaid"), line)
	}
}

func (s scene) otherSpelling() {
	type id struct{ ID string }
	s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
		for i := range 120 {
			send("rows", fmt.Sprintf(`{"ID": "%d"}`, i), "row", time.Now().Add(-time.Minute))
			send("in", "k", fmt.Sprint(i), time.Now())
		}
	})
	join := func(repartition bool) *stream.App {
		return s.app(func(app *stream.App, in textStream) {
			rows := stream.From[id, string](app, s.topic("rows"))
			if repartition {
				rows = rows.Repartition("rows")
			}
			stream.Join(stream.KeyBy(in, "id", func(v string) id { return id{v} }), rows.Table("rows"),
				func(v string, row *string) (string, bool) { return v, row != nil }).To(s.topic("out"))
		})
	}
	s.requireRefusal(join(false), "spell their keys differently")
	s.runFor(join(true), 120)
}

func (s scene) grownInput() {
	var records []producer.Record
	for i := range 100 {
		r := textAt(fmt.Sprint(i), "v", time.Now())
		records = append(records, r.To(int32(crc32.ChecksumIEEE(r.Key)%4)))
	}
	s.send("in", records...)
	s.runFor(s.counter(false, func() {}), 100)
	_, err := admin.New(s.cl).EnsureTopics(s.t.Context(), []admin.NewTopic{{Name: s.topic("in"), Partitions: 8}})
	require.NoError(s.t, err)
	s.requireRefusal(s.counter(false, func() {}), "away from their state")
	s.requireRefusal(s.counter(true, func() {}), "away from their state")
}

// The tombstones have the time of their events as timestamps.
func (s scene) oldTombstone() {
	yesterday := time.Now().Add(-24 * time.Hour)
	for p := range int32(s.partitions) {
		s.send("rows", producer.Record{Key: []byte("gone"), Timestamp: yesterday}.To(p))
	}
	s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
		for i := range 50 {
			send("rows", fmt.Sprint(i), dated(yesterday), time.Now())
			send("in", fmt.Sprint(i), dated(yesterday.Add(time.Second)), time.Now())
		}
	})
	s.runFor(s.app(func(app *stream.App, in textStream) {
		stream.Join(in, stream.From[string, string](app, s.topic("rows")).Table("rows"),
			func(v string, row *string) (string, bool) { return v, row != nil }).To(s.topic("out"))
	}, stream.EventTime(dateOf)), 50)
}

func dated(at time.Time) string { return at.Format(time.RFC3339) }

func dateOf(v string) time.Time {
	at, _ := time.Parse(time.RFC3339, v) // a zero time fails the record
	return at
}

// joinYesterday loads 50 rows and 50 records of yesterday into one partition, with a delete before them. All timestamps
// are the producer's. Each record must have a result.
func (s scene) joinYesterday(join func(in, rows textStream) textStream) {
	yesterday := time.Now().Add(-24 * time.Hour)
	rows := []producer.Record{textAt("gone", dated(yesterday), time.Time{}), {Key: []byte("gone")}}
	var in []producer.Record
	var want []string
	for i := 0; len(want) < 50; i++ {
		key, at := fmt.Sprint(i), yesterday.Add(time.Duration(i+1)*time.Minute)
		if hash.Partition([]byte(key), int32(s.partitions)) == hash.Partition([]byte("gone"), int32(s.partitions)) {
			rows = append(rows, textAt(key, dated(at), time.Time{}))
			in = append(in, textAt(key, dated(at.Add(time.Second)), time.Time{}))
			want = append(want, key+" found")
		}
	}
	s.send("rows", rows...)
	s.send("in", in...)
	s.runFor(s.app(func(app *stream.App, in textStream) {
		join(in, stream.From[string, string](app, s.topic("rows"))).To(s.topic("out"))
	}, stream.EventTime(dateOf)), len(want))
	requireSameLines(s.t, "results", want, s.lines(s.t, "out"))
}

func (s scene) loadWithTombstone() {
	s.joinYesterday(func(in, rows textStream) textStream {
		return stream.Join(in, rows.Table("rows").LoadFirst(),
			func(_ string, row *string) (string, bool) { return "found", row != nil })
	})
}

func (s scene) pairsWithTombstone() {
	s.joinYesterday(func(in, rows textStream) textStream {
		return stream.JoinWithin(in, rows, "pairs", stream.Windows{Size: 5 * time.Second},
			func(a, b *string) (string, bool) { return "found", a != nil && b != nil })
	})
}

func (s scene) longerGrace() {
	at := time.Now().Add(-time.Minute)
	for i, grace := range []time.Duration{0, time.Hour} {
		s.send("in", textAt("k", "v", at))
		s.runFor(s.app(func(_ *stream.App, in textStream) {
			w := stream.Windows{Size: time.Second, Grace: grace, Idle: time.Second}
			stream.Window(in, "w", w, countOf).To(s.topic("out"))
		}), i+1)
	}
	require.Equal(s.t, []string{"k v"}, s.lines(s.t, "dead"))
}

// Two producers write ten records a second for a minute, and one is a second behind.
func (s scene) laggingProducer() {
	start := time.Now().Add(-time.Hour).Truncate(time.Minute)
	var records []producer.Record
	for i := range 600 {
		at := start.Add(time.Duration(i) * 100 * time.Millisecond)
		records = append(records, textAt("k", "v", at), textAt("k", "v", at.Add(-time.Second)))
	}
	s.send("in", append(records, textAt("k", "last", start.Add(2*time.Minute)))...)
	app := s.app(func(_ *stream.App, in textStream) {
		for topic, grace := range map[string]time.Duration{"out": 0, "rows": stream.NoGrace} {
			counts := stream.Window(in, topic, stream.Windows{Size: 5 * time.Second, Grace: grace}, countOf)
			stream.MapValues(counts, func(_ string, w stream.Windowed[int]) (string, bool) {
				return strings.Repeat("x", w.Value), true
			}).To(s.topic(topic))
		}
	})
	const windows = 13 + 12 // with NoGrace, the records before the start are late
	require.NoError(s.t, s.runUntil(app, func() bool { return len(s.lines(s.t, "out"))+len(s.lines(s.t, "rows")) == windows }))

	for topic, want := range map[string]int{"out": 1200, "rows": 1080} {
		require.Equal(s.t, want, strings.Count(fmt.Sprint(s.lines(s.t, topic)), "x"), topic)
	}
}

func (s scene) deletedGroup() {
	s.sendKeys(300)
	copier := s.app(func(_ *stream.App, in textStream) { in.To(s.topic("out")) })
	s.runFor(copier, 300)
	eventually(s.t, "the group is deleted", func() bool {
		_, err := admin.New(s.cl).DeleteGroups(s.t.Context(), s.name)
		return err == nil
	})
	s.requireRefusal(copier, "it has run before")
	require.Len(s.t, s.lines(s.t, "out"), 300)
}

func (s scene) newRegroup() {
	s.sendKeys(50)
	s.runFor(s.app(func(_ *stream.App, in textStream) { in.Table("t").Changes().To(s.topic("out")) }), 50)
	s.requireRefusal(s.app(func(_ *stream.App, in textStream) {
		stream.Regroup(in.Table("t"), "g", strings.ToLower, countOf, func(n int, _ string) int { return n - 1 })
	}), "already has rows")
}

func (s scene) lateResult() {
	start := time.Now().Add(-time.Hour)
	pair := textAt("pair", "v", start.Add(30*time.Second)).To(0)
	s.send("in", textAt("alone", "v", start).To(0), pair, textAt("later", "v", start.Add(2*time.Minute)).To(0))
	s.send("rows", pair)
	s.runFor(s.app(func(app *stream.App, in textStream) {
		joined := stream.JoinWithin(in, stream.From[string, string](app, s.topic("rows")), "j",
			stream.Windows{Size: time.Minute}, func(_, _ *string) (string, bool) { return "v", true })
		stream.Window(joined, "w", stream.Windows{Size: time.Second, Grace: stream.NoGrace}, countOf)
	}), 1)
	require.Equal(s.t, []string{"alone v"}, s.lines(s.t, "dead"))
}

func (s scene) largeRecord() {
	for _, value := range []string{"first", strings.Repeat("x", 2<<20), "last"} {
		s.send("in", textAt(value[:1], value, time.Now()).To(0))
	}
	s.runFor(s.app(func(_ *stream.App, in textStream) { in.Table("t").Changes().To(s.topic("out")) }), 3)
	require.ElementsMatch(s.t, []string{"f first", "l last"}, s.lines(s.t, "out"))
	s.each(s.t, "dead", func(r consumer.Record) {
		require.Equal(s.t, "1", string(r.Headers.Get(consumer.HeaderDeadOffset)))
	})
}

// The output refuses a record without a key, and one that is too old.
func (s scene) refusedResult() {
	_, err := admin.New(s.cl).EnsureTopics(s.t.Context(), []admin.NewTopic{{Name: s.topic("out"),
		Configs: map[string]string{"cleanup.policy": "compact", "message.timestamp.before.max.ms": "3600000"}}})
	require.NoError(s.t, err)
	s.sendKeys(20)
	s.send("in", producer.Record{Value: []byte("no key")}, textAt("old", "v", time.Now().Add(-2*time.Hour)))
	s.runFor(s.app(func(_ *stream.App, in textStream) { in.To(s.topic("out")) }), 22)
	require.ElementsMatch(s.t, []string{" no key", "old v"}, s.lines(s.t, "dead"))
}

func (s scene) quietTable() {
	s.sendKeys(20)
	s.runFor(s.app(func(_ *stream.App, in textStream) {
		in.Table("rows").Expire(2 * time.Second).Changes().To(s.topic("out"))
	}), 40)
	require.Zero(s.t, s.rows(s.t, "rows"))
}

// sendAsSarama writes the keys from 0 on to "in", one at a time.
func (s scene) sendAsSarama(keys int, pause time.Duration) {
	p, err := producer.New(s.cl, producer.Linger(0), producer.Partitioner(partition.Sarama))
	require.NoError(s.t, err)
	for i := range keys {
		_, err := p.Send(s.t.Context(), producer.Record{Topic: s.topic("in"), Key: fmt.Append(nil, i), Value: []byte("v")})
		require.NoError(s.t, err)
		time.Sleep(pause)
	}
	require.NoError(s.t, p.Shutdown(s.t.Context()))
}

func (s scene) saramaBegins() {
	s.fill(s.t, func(send func(topic, key, value string, at time.Time)) {
		for i := range 200 {
			send("rows", fmt.Sprint(i), "row", time.Now().Add(-time.Minute))
		}
	})
	join := func(repartition bool) *stream.App {
		return s.app(func(app *stream.App, in textStream) {
			if repartition {
				in = in.Repartition("in")
			}
			stream.Join(in, stream.From[string, string](app, s.topic("rows")).Table("rows"),
				func(_ string, row *string) (string, bool) { return fmt.Sprint(row != nil), true }).To(s.topic("out"))
		})
	}
	first, sendOrders := join(false), sync.OnceFunc(func() { s.sendAsSarama(200, 50*time.Millisecond) })
	require.ErrorContains(s.t, s.runUntil(first, func() bool {
		if first.Ready() && len(first.Status()) == 4 {
			sendOrders()
		}
		return false
	}), "different partitioners")
	s.runFor(join(true), 200)
	joined := strings.Count(fmt.Sprint(s.lines(s.t, "out")), "true")
	s.t.Logf("%d of 200 orders are joined", joined)
	require.Greater(s.t, joined, 150) // how soon a sample ends depends on the machine; package stream has the exact bound
}

func (s scene) repartitionInMerge() {
	build := func(repartition bool) *stream.App {
		return s.app(func(_ *stream.App, in textStream) {
			rekeyed := stream.KeyBy(in, "by-value", strings.ToLower)
			if repartition {
				in = in.Repartition("in")
			}
			stream.Fold(in.Merge(rekeyed), "counts", countOf).Changes().To(s.topic("out"))
		})
	}
	key := []byte("k") // one key is too few for the check of partitioners
	s.send("in", producer.Record{Key: key, Value: []byte("v")}.To((hash.Partition(key, 4)+1)%4))
	s.runFor(build(false), 2)
	s.requireRefusal(build(true), "away from their state")
}

func (s scene) redrive() {
	build := func(bad string) *stream.App {
		return s.app(func(_ *stream.App, in textStream) {
			good := stream.Map(in, func(r textRecord, emit func(string)) error {
				if r.Value == bad {
					return consumer.Permanent(errors.New("a bug"))
				}
				emit(r.Value)
				return nil
			})
			good.To(s.topic("out"))
			stream.Window(good, "recent", stream.Windows{Size: time.Minute}, countOf)
		})
	}
	now := time.Now()
	s.send("in", textAt("k", "good", now), textAt("k", "late", now.Add(-time.Hour)), textAt("k", "fails", now))
	s.runFor(build("fails"), 4)
	_, err := consumer.Redrive(s.t.Context(), s.cl, s.topic("dead"))
	require.NoError(s.t, err)
	s.runFor(build(""), 5)
	require.Equal(s.t, []string{"k good", "k late", "k fails"}, s.lines(s.t, "out"))
}
