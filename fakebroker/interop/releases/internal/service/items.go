package service

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/producer"
)

// role says what the service must do with a record.
type role int

const (
	wanted   role = iota // it must write or handle the record
	optional             // either is right, as for a record that always fails
	unwanted             // it must not handle the record
)

// item is one record, and what became of it.
type item struct {
	id, size int
	topic    string
	key      []byte
	due      time.Duration // when it arises; negative in the history
	role     role

	work                        time.Duration // of the handler
	failures                    int           // how often the handler fails before it succeeds
	poison                      bool          // the handler always fails
	aborted, garbage, tombstone bool
	eventType, version          int

	// The results.
	offered            bool // the service was asked to send it, or can read it
	partition          int32
	offset             int64
	calls              int
	handled, dead      int  // how often it was stored or handled, and became a dead letter
	failed, notWritten bool // its producer got an error; that error was ErrNotWritten
	skipped            bool // it came before the group's first record, with Latest
	settled            bool
	settledAt          time.Duration
}

// isOpen reports whether the service still has to work on the item.
func (it *item) isOpen() bool { return it.role == wanted && it.offered && !it.settled && !it.skipped }

// drawItems draws the history of the topics, and the live input.
func (f *fixture) drawItems() {
	most := 3000
	if f.schemas != nil { // each costs more CPU
		most = 800
	}
	live := draw.Count("records", 50, 50, most)
	size := min(max(f.drawKilobytes()*1000/live, 20), 200_000)
	if f.is("bulk") {
		draw.Say("There are %d records of about %d bytes.", live, size)
	} else {
		draw.Say("%d records of about %d bytes arise in %v.", live, size, f.length)
	}

	history := 0
	if !f.produces() {
		history = min(draw.MaybeCount("history", 0.7, 0, 5, most*2/3), 4<<20/size)
	}
	age := time.Hour
	if history > 0 {
		age = draw.Span("history.age", time.Hour, time.Minute, 72*time.Hour)
		draw.Say("The topics already have %d records, up to %v old.", history, age)
	}

	r := draw.Rand("items")
	for id := range history + live {
		it := &item{id: id, size: 8 + size/2 + r.IntN(size), topic: f.topics[r.IntN(len(f.topics))]}
		if id < history {
			it.due = -lead - age/time.Duration(history)*time.Duration(history-id)
		}
		f.items = append(f.items, it)
	}

	if !f.is("bulk") {
		f.drawTimes(f.items[history:])
	}
	f.drawKeys()
	if !f.produces() {
		f.drawHandling()
		f.drawAborts(f.items[:history])
	}
	if f.schemas != nil {
		f.schemas.drawValues(f.items)
	}
	if f.is("Table") {
		f.drawRows()
	}
}

// drawKilobytes returns the size of the live input. A producer's limits show only under load.
func (f *fixture) drawKilobytes() int {
	switch {
	case f.is("bulk"):
		return draw.Count("kilobytes", 5, 2000, 64_000)
	case f.produces():
		return draw.Count("kilobytes", 5, 50, 16_000)
	}
	return draw.Count("kilobytes", 5, 5, 5000)
}

func (f *fixture) drawTimes(live []*item) {
	burst := draw.MaybeCount("burst", 0.3, 1, 2, 500)
	if burst > 1 {
		draw.Say("They come in bursts of %d.", burst)
	}
	first := draw.Vary("firstRecord", time.Second)
	for i, it := range live {
		it.due = first + f.length/time.Duration(len(live))*time.Duration(i/burst*burst)
	}
	if f.calm > f.length { // a fault outlasts the input, and some records must show that the service has recovered
		for _, it := range live[len(live)*9/10:] {
			it.due += f.calm - f.length + f.length/5
		}
	}
	f.calm = max(f.calm, live[len(live)-1].due)
}

func (f *fixture) drawKeys() {
	keys := draw.MaybeCount("keys", 0.7, 0, 1, 3000)
	if f.is("Table") && keys == 0 {
		keys = len(f.items)
	}
	if keys == 0 {
		return
	}

	draw.Say("They have up to %d key(s).", keys)
	r := draw.Rand("keys")
	for _, it := range f.items {
		it.key = fmt.Append(nil, r.IntN(keys))
	}
}

// drawHandling draws what the handler does with each item.
func (f *fixture) drawHandling() {
	if f.is("Table") {
		return
	}
	work := draw.MaybeSpan("handler", 0.8, 0, 100*time.Microsecond, 5*time.Second)
	work = min(work, 10*time.Minute/time.Duration(len(f.items))).Round(time.Microsecond)
	if work > 0 {
		draw.Say("The handler takes about %v.", work)
	}
	r := draw.Rand("handler")
	for _, it := range f.items {
		it.work = time.Duration(float64(work) * r.ExpFloat64())
	}

	for _, it := range some(f.items, "flaky", 0.3, "fail once or twice") {
		it.failures = 1 + r.IntN(2)
	}
	poison := some(f.items, "poison", 0.3, "always fail")
	if f.noDeadLetters && len(poison) > 2 {
		draw.Say("But only the first two of those do.")
		poison = poison[:2]
	}
	for _, it := range poison {
		it.poison, it.role = true, optional
	}
}

func (f *fixture) drawAborts(history []*item) {
	if f.is("share") {
		return
	}
	aborted := some(history, "aborted", 0.2, "of the history are aborted")
	for _, it := range aborted {
		it.aborted, it.role = true, unwanted
	}
	if aborted != nil && f.noIsolation && draw.Chance("aborted.late", 0.5) {
		f.abortAt = draw.Span("aborted.at", 30*time.Second, 5*time.Second, 35*time.Second) // before its timeout
		draw.Say("Their transaction stays open until %v.", f.abortAt)
	}
}

// some returns a share of the items with the probability p, and otherwise none.
func some(items []*item, name string, p float64, what string) []*item {
	share := draw.MaybeShare(name, p, 0.002, 0.3)
	r := draw.Rand(name)
	var chosen []*item
	for _, it := range items {
		if r.Float64() < share {
			chosen = append(chosen, it)
		}
	}
	if chosen != nil {
		draw.Say("%d record(s) %s.", len(chosen), what)
	}
	return chosen
}

// noise compresses to about a half.
var noise = func() []byte {
	b := make([]byte, 400_000)
	r := rand.New(rand.NewPCG(1, 1))
	for i := range b {
		b[i] = 'a' + byte(r.Uint32()%16)
	}
	return b
}()

func (it *item) padding() []byte { return noise[it.id*997%(len(noise)-it.size):][:it.size-8] }

// record returns the item without a schema. The header finds the item also if the value cannot be decoded.
func (it *item) record() producer.Record {
	value := binary.BigEndian.AppendUint64(make([]byte, 0, it.size), uint64(it.id))
	return producer.Record{
		Topic:   it.topic,
		Key:     it.key,
		Value:   append(value, it.padding()...),
		Headers: producer.Headers{{Key: "id", Value: strconv.AppendInt(nil, int64(it.id), 10)}},
	}
}

func (f *fixture) itemOf(headers producer.Headers) *item {
	return f.items[must(strconv.Atoi(string(headers[0].Value)))]
}
