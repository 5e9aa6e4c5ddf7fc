package foreign

import (
	"bytes"
	"crypto/sha256"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// A pair is a row of its own, so that a foreign key may have any number of them:
//
//	key    foreign key | the first 16 bytes of the SHA-256 of the row's key
//	value  Message
//
// The responses to a change of b may need several transactions. Meanwhile a cursor says where they continue:
//
//	key    foreign key | 16 zero bytes
//	value  step (8) | suffix of the next pair (16) | the change's headers
//
// The row has the time of the change. The step begins at that time, and rises whenever the cursor moves. It is the
// cursor's time in the index, by which a failure finds its item again after an abort.
const (
	suffixSize = 16
	cursorSize = 8 + suffixSize
)

// The suffixes of pairs are from firstSuffix up to endSuffix.
var (
	cursorSuffix = make([]byte, suffixSize)
	firstSuffix  = append(make([]byte, suffixSize-1), 1)
	endSuffix    = bytes.Repeat([]byte{0xff}, suffixSize+1)
)

// atOnce is how many responses to a change of b are written without a chance to commit.
const atOnce = 100

// largeResponse is the size from which a response may be refused. It is a step of its own, so that it fails no others.
const largeResponse = 128 << 10

// PairStore describes the store of Pairs, without its names.
func PairStore() machine.Store {
	return machine.Store{Kind: "pairs", Suffix: suffixSize, Scanned: true, Due: dueInPairs}
}

func dueInPairs(suffix, value []byte) (section int, time int64, ok bool) {
	if !bytes.Equal(suffix, cursorSuffix) {
		_, err := Parse(value)
		return machine.NotDue, 0, err == nil
	}
	if len(value) < cursorSize {
		return 0, 0, false
	}
	_, err := format.ParseHeaders(value[cursorSize:])
	return 0, number(value), err == nil
}

// Pairs has the rows of a whose foreign keys belong to one task, and writes their responses. Its foreign keys have the
// format of b's changelog.
type Pairs struct {
	stageTask *machine.StageTask
	pairs, b  *machine.Table
	responses *machine.Shuffle

	key, buf []byte
	found    []machine.Row
}

// OpenPairs returns the Pairs of a task. n is the node that has the store.
func OpenPairs(st *machine.StageTask, n, responses *machine.Node, b *machine.Store) *Pairs {
	return machine.Once(st, n, func() *Pairs {
		p := &Pairs{stageTask: st, pairs: st.Table(n.Stores[0]), b: st.Table(b), responses: st.Shuffle(responses)}
		always := st.Clock(n) // a cursor is due at once, so the stage takes no record before it has ended
		always.Now = machine.MaxTime
		st.Schedule(machine.Schedule{Node: n, Table: p.pairs, Clock: always, Silent: true, Fire: p.resume,
			Skip: p.skip, Letter: p.letter})
		return p
	})
}

// keyOf returns the key of a row of the store, valid until the next call.
func (p *Pairs) keyOf(foreign, suffix []byte) []byte {
	p.key = append(append(p.key[:0], foreign...), suffix...)
	return p.key
}

// Request handles a request. foreign is nil if the row has no foreign key.
func (p *Pairs) Request(foreign []byte, m Message, headers producer.Headers, time int64) {
	if foreign == nil {
		p.respond(m, nil, headers, time)
		return
	}
	sum := sha256.Sum256(m.First)
	key := p.keyOf(foreign, sum[:suffixSize])
	if m.Kind != Alone {
		if m.Kind == Deleted {
			p.respond(m, nil, headers, time)
		}
		p.put(key, nil, time)
		return
	}
	if old, _ := p.pairs.Get(key); old != nil { // its responses are in order, so Versions need not change
		m.Version = number(old[1:])
	}
	other, otherTime := p.b.Get(foreign)
	p.respond(m, other, headers, max(time, otherTime))
	p.buf = m.appendTo(p.buf[:0])
	p.put(key, p.buf, time)
}

func (p *Pairs) put(key, value []byte, time int64) {
	if !p.stageTask.Failed() {
		p.pairs.Put(key, value, time)
	}
}

// respond sends a pair or a request back, with the row of b or nil.
func (p *Pairs) respond(m Message, other []byte, headers producer.Headers, time int64) {
	response := Message{m.Kind, m.Version, m.Second, other}
	if other != nil {
		response.Kind = Paired
	}
	p.buf = response.appendTo(p.buf[:0])
	p.responses.Write(m.First, p.buf, headers, time)
}

// cursor is where the responses to a change of b continue.
type cursor struct {
	foreign, suffix []byte
	headers         producer.Headers
	time, step      int64
}

// Changed responds for all pairs of a foreign key, whose row of b has changed.
func (p *Pairs) Changed(foreign []byte, headers producer.Headers, time int64) {
	p.respondToSmall(cursor{foreign, firstSuffix, headers, time, time})
}

func (p *Pairs) cursorOf(foreign []byte) cursor {
	value, time := p.pairs.Get(p.keyOf(foreign, cursorSuffix))
	value = bytes.Clone(value)
	headers, _ := format.ParseHeaders(value[cursorSize:]) // dueInPairs has checked them
	return cursor{foreign, value[8:cursorSize], headers, time, min(number(value)+1, machine.MaxTime)}
}

// find sets found to some pairs at a cursor, and the one after them.
func (p *Pairs) find(c cursor, pairs int) {
	p.found = p.pairs.ScanFirst(p.found[:0], c.foreign, c.suffix, endSuffix, pairs+1)
}

// countSmall returns how many of the first pairs in found have small responses.
func (p *Pairs) countSmall(c cursor) (n int) {
	other, _ := p.b.Get(c.foreign)
	for n < len(p.found) && len(p.found[n].Value)+len(other) < largeResponse {
		n++
	}
	return n
}

func (p *Pairs) resume(key []byte, _ int64) {
	c := p.cursorOf(key[:len(key)-suffixSize])
	p.find(c, 1)
	if p.countSmall(c) == 0 {
		p.respondToFirst(c, min(len(p.found), 1))
	} else {
		p.respondToSmall(c)
	}
}

func (p *Pairs) respondToSmall(c cursor) {
	p.find(c, atOnce)
	p.respondToFirst(c, min(p.countSmall(c), atOnce))
}

// respondToFirst responds for the first n pairs in found.
func (p *Pairs) respondToFirst(c cursor, n int) {
	other, _ := p.b.Get(c.foreign)
	for _, row := range p.found[:n] {
		pair, _ := Parse(row.Value) // dueInPairs has checked it
		p.respond(pair, other, c.headers, max(c.time, row.Time))
	}
	p.pass(c, n)
}

// pass moves a cursor past the first n pairs in found. It deletes the cursor if no pair follows.
func (p *Pairs) pass(c cursor, n int) {
	var value []byte
	if len(p.found) > n {
		value = append(machine.AppendNumbers(p.buf[:0], c.step), p.found[n].Suffix...)
		value = format.AppendHeaders(value, c.headers)
	}
	p.put(p.keyOf(c.foreign, cursorSuffix), value, c.time)
	clear(p.found)
}

// skip gives up the first pair of a step that has failed. The others still get their responses.
func (p *Pairs) skip(key []byte, _ int64) {
	c := p.cursorOf(key[:len(key)-suffixSize])
	p.find(c, 1)
	p.pass(c, 1)
}

// letter puts the row of that pair into the dead letter of a cursor.
func (p *Pairs) letter(r *consumer.Record) {
	c := p.cursorOf(r.Key)
	p.find(c, 0)
	for _, row := range p.found {
		pair, _ := Parse(row.Value) // dueInPairs has checked it
		r.Key, r.Value = pair.First, pair.Second
	}
	r.Timestamp = time.UnixMilli(c.time)
}
