package fakebroker_test

import (
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/record"
)

// shareRecordedAt is when the exchanges about share groups were recorded.
var shareRecordedAt = time.UnixMilli(1_797_518_245_000)

// shareProperties are those of the recorded broker: times are short, and there is one partition of each internal topic.
var shareProperties = map[string]string{
	"auto.create.topics.enable": "false", "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
	"share.coordinator.state.topic.num.partitions": "1", "share.coordinator.snapshot.update.records.per.snapshot": "5",
	"group.share.min.session.timeout.ms": "1000", "group.share.min.heartbeat.interval.ms": "500", "group.share.min.record.lock.duration.ms": "1000",
	"group.share.assignment.interval.ms": "0", "group.initial.rebalance.delay.ms": "0", "group.streams.assignment.interval.ms": "0", "group.streams.initial.rebalance.delay.ms": "0", "errors.deadletterqueue.auto.create.topics.enable": "true",
}

// TestShareExchangesOfApacheKafka replays what Apache Kafka 4.4 answered to members of share groups: each request comes at the
// recorded time, for locks run out.
func TestShareExchangesOfApacheKafka(t *testing.T) {
	all := readExchanges(t, "testdata/share_exchanges.jsonl.gz")
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(shareRecordedAt))
		k := fakebroker.Start(t, fakebroker.Properties(shareProperties))
		r := &replay{t: t, k: k, conns: make(map[int]net.Conn), m: newMapping()}
		r.m.also = shareMadeUp
		part, begin := "", time.Now()
		for i := range all {
			e := &all[i]
			if e.Part != part {
				part, begin = e.Part, time.Now()
			}
			time.Sleep(time.Until(begin.Add(time.Duration(e.Ms) * time.Millisecond)))
			if strings.Contains(e.Case, "connection") && strings.Contains(e.Case, "closed") {
				r.hangUp(all[i:])
			}
			if why, ok := shareDifferences[e.N]; !ok {
				r.one(e)
			} else if why != "" {
				r.expectDifference(e, why)
			}
			synctest.Wait()
		}
		t.Logf("%d exchanges replayed, %d differ", r.count, r.failed)
		for _, c := range r.conns {
			_ = c.Close()
		}
		time.Sleep(time.Minute) // the sessions of all members end
		compareShareRecords(t, k, r.m)
	})
}

// hangUp closes the connections that nothing comes through any more.
func (r *replay) hangUp(rest []exchange) {
	for n, c := range r.conns {
		if !slices.ContainsFunc(rest, func(e exchange) bool { return e.Conn == n }) {
			_ = c.Close()
			delete(r.conns, n)
		}
	}
	synctest.Wait()
}

func explained(m *mapping, want, got any) bool {
	return want == nil || want == "" || m.present(want, got)
}

// shareMadeUp are fields that need not be equal in answers about share groups.
var shareMadeUp = map[string]func(m *mapping, want, got any) bool{
	// Ours say why where Apache Kafka's have only a code.
	"errorMessage":            explained,
	"acknowledgeErrorMessage": explained,
	// Dead letters have the time at which they were written.
	"records": func(_ *mapping, want, got any) bool { return sameButTimes(want, got) },
	// Who reads which partition is decided by the order of Java's hash maps: the numbers of partitions are nearly the same.
	"assignment": func(_ *mapping, want, got any) bool {
		return max(partitionsIn(want)-partitionsIn(got), partitionsIn(got)-partitionsIn(want)) <= 1
	},
}

// partitionsIn counts the partitions of an assignment; -9 for none.
func partitionsIn(assignment any) (n int) {
	fields, ok := assignment.(map[string]any)
	if !ok {
		return -9
	}
	for _, t := range fields["topicPartitions"].([]any) {
		n += len(t.(map[string]any)["partitions"].([]any))
	}
	return n
}

func sameButTimes(want, got any) bool {
	if want == nil || got == nil {
		return want == got
	}
	w, g := decodeBase64(want), decodeBase64(got)
	for len(w) > 0 && len(g) > 0 {
		wb, wr, err1 := record.Next(w)
		gb, gr, err2 := record.Next(g)
		if err1 != nil || err2 != nil {
			return false
		}
		wh, err1 := record.ParseHeader(wb)
		gh, err2 := record.ParseHeader(gb)
		if err1 != nil || err2 != nil || wh.BaseOffset != gh.BaseOffset || wh.Count != gh.Count || !wh.Control() && string(wb[record.HeaderSize:]) != string(gb[record.HeaderSize:]) {
			return false
		}
		w, g = wr, gr
	}
	return len(w) == 0 && len(g) == 0
}

// shareDifferences are the exchanges that Apache Kafka answers in another way, on purpose; "" for those that are not replayed.
var shareDifferences = map[int]string{
	1: "", 3: "", 5: "", 412: "", // Apache Kafka was not ready yet, and was asked again

	454: "after the log start has moved, the first fetch has records already",
	455: "the same; and records below the log start are not given out",
	525: "an unknown partition is answered at once, and not after half a minute",
	541: "a new start counts at once, and not only when the connection of the last member has ended",
	625: "dead letters are written at once when nobody has to wait for the topic",
}

// expectDifference wants an answer that is not Apache Kafka's, so that the list does not grow old.
func (r *replay) expectDifference(e *exchange, why string) {
	n := 0
	r.expected = &n
	r.one(e)
	if r.expected = nil; n == 0 {
		r.differs(e, "it is said to differ, but does not: %s", why)
	}
}
