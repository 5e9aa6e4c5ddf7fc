//go:build explore

package sdk

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// outcome is the result that the program received for a record.
type outcome int

const (
	pending outcome = iota
	written
	notWritten
	unknown
)

// sent is a record for the output topic. world.mu guards it.
type sent struct {
	id        int
	how       string
	who       int
	partition int32  // negative if the producer chooses
	size      int    // of the value
	invalid   string // why the topic must refuse it, as in step.Invalid
	life      int    // of the output, when it was sent
	after     *sent  // the record before it from the same caller, in the same partition

	at       time.Time // when the call began
	accepted time.Time // when Submit returned; for Send the same as at
	ended    time.Time // when it got its result

	outcome     outcome
	offset      int64 // that the program was told, or -1
	err         error
	cancelled   bool // the program has ended its ctx, or aborted its transaction
	withInvalid bool // its transaction has an invalid record
}

func (s *sent) text() string { return "sent " + strconv.Itoa(s.id) }

func (s *sent) transactional() bool {
	return s.how == "commit" || s.how == "abort" || s.how == "journal.Do"
}

// givenUp reports whether the program itself has ended the wait for the record.
func (s *sent) givenUp() bool { return s.cancelled || isClosed(s.err) }

func isClosed(err error) bool {
	return errors.Is(err, producer.ErrClosed) || errors.Is(err, client.ErrClosed)
}

// filler is text that a codec shrinks to about half.
var filler = sync.OnceValue(func() []byte {
	random := make([]byte, 1<<19)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	return hex.AppendEncode(nil, random)
})

// value is the record's text, a bar, and filler that depends on the record.
func (s *sent) value() []byte {
	b := append([]byte(s.text()), '|')
	n := max(0, s.size-len(b))
	from := s.id * 20_011 % (len(filler()) - n)
	return append(b, filler()[from:from+n]...)
}

// textOf returns the text of a value of the output. It checks that the filler is unchanged.
func (w *world) textOf(value []byte) string {
	text, _, _ := bytes.Cut(value, []byte("|"))
	number, isSent := strings.CutPrefix(string(text), "sent ")
	id, err := strconv.Atoi(number)
	w.mu.Lock()
	defer w.mu.Unlock()
	if isSent && (err != nil || id >= len(w.sent) || !bytes.Equal(value, w.sent[id].value())) {
		w.failLocked("safety: a record is changed", "", "%.40q has %d bytes", value, len(value))
	}
	return string(text)
}

// newRecord returns record i of a step, for a partition, or for any if that is negative.
func (p *process) newRecord(of step, i int, partition int32) (*sent, producer.Record) {
	w, now := p.w, time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &sent{id: len(w.sent), how: of.How, who: p.who, partition: partition, size: cmp.Or(of.Size, recordBytes),
		invalid: w.flaw(of, i), life: w.output.writtenLife(), at: now, accepted: now, offset: -1}
	w.sent = append(w.sent, s)
	r := producer.Record{Topic: outputTopic}
	if w.Compacted && s.invalid != "key" {
		r.Key = []byte(strconv.Itoa(s.id))
	}
	switch s.invalid {
	case "time":
		r.Timestamp = now.Add(48 * time.Hour) // message.timestamp.after.max.ms is an hour
	case "size":
		s.size = 3 * w.MaxMessage // too large with each codec
	}
	r.Value = s.value()
	if w.plants("a key is dropped") && s.id == 7 {
		r.Key = nil
	}
	if w.plants("a value is cut") && s.id == 7 {
		r.Value = r.Value[:len(r.Value)-1]
	}
	if partition >= 0 {
		r = r.To(partition)
	}
	return s, r
}

// flaw returns what is wrong with record i of a step, or "".
func (s setup) flaw(of step, i int) string {
	every := cmp.Or(of.Every, of.N, 1)
	if of.Invalid == "size" {
		every = max(every, of.N/5) // these are large
	}
	allowed := (of.Invalid == "key" && !s.Compacted) || (of.Invalid == "size" && s.MaxMessage == 0)
	if allowed || i%every != every/2 {
		return ""
	}
	return of.Invalid
}
