package records

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/wire"
)

// copyMark is the value of --after: what a run knows of its topics when it ends. Offsets alone do not show that they
// are of the same topics, or that no other run has used them.
//
// Its text is "1.", and then these bytes in Base64 for URLs, without padding:
//
//	5 uvarints  source, target, partitions, end, unsure
//	3 uvarints  for each span of written: its partition, its first offset, and its length
//	4 bytes     CRC-32 (IEEE) of all bytes before, big-endian
type copyMark struct {
	source, target int64 // see shortID
	partitions     int64 // of the source; 0 if the user has chosen only some of them
	end            int64 // the sum of the target's end offsets
	unsure         int64 // how many more records may have arrived, without an acknowledgement

	// written has the offsets of the target that the run and its predecessors have written, in order. Only a filtered
	// copy of a table needs them.
	written map[int32][]offsetSpan
}

// offsetSpan includes from, and not to.
type offsetSpan struct{ from, to int64 }

const markVersion = "1."

// shortID tells a topic from an earlier one with its name. It is 0 if the brokers have no topic ids.
func shortID(id wire.UUID) int64 {
	if id == (wire.UUID{}) {
		return 0
	}
	return int64(crc32.ChecksumIEEE(id[:])) + 1
}

func (m *copyMark) String() string {
	numbers := []int64{m.source, m.target, m.partitions, m.end, m.unsure}
	for _, p := range slices.Sorted(maps.Keys(m.written)) {
		for _, span := range m.written[p] {
			numbers = append(numbers, int64(p), span.from, span.to-span.from)
		}
	}
	var b []byte
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return markVersion + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// parseMark returns nil for an empty text.
func parseMark(text string) (*copyMark, error) {
	if text == "" {
		return nil, nil
	}
	damaged := cli.Usagef("copy: --after %.60q is not what a run has printed: copy the whole flag", text)
	encoded, isKnown := strings.CutPrefix(text, markVersion)
	b, err := base64.RawURLEncoding.DecodeString(encoded)
	if !isKnown || err != nil || len(b) < crc32.Size {
		return nil, damaged
	}
	b, sum := b[:len(b)-crc32.Size], b[len(b)-crc32.Size:]
	var numbers []int64
	for rest := b; len(rest) > 0; {
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > math.MaxInt64 {
			return nil, damaged
		}
		numbers, rest = append(numbers, int64(n)), rest[size:]
	}
	isWhole := len(numbers) >= 5 && (len(numbers)-5)%3 == 0
	if !isWhole || binary.BigEndian.Uint32(sum) != crc32.ChecksumIEEE(b) {
		return nil, damaged
	}

	m := &copyMark{numbers[0], numbers[1], numbers[2], numbers[3], numbers[4], map[int32][]offsetSpan{}}
	for span := range slices.Chunk(numbers[5:], 3) {
		m.add(int32(span[0]), offsetSpan{span[1], span[1] + span[2]})
	}
	return m, nil
}

// add notes offsets that follow the earlier ones of their partition.
func (m *copyMark) add(p int32, span offsetSpan) {
	spans := m.written[p]
	if last := len(spans) - 1; last >= 0 && spans[last].to == span.from {
		spans[last].to = span.to
		return
	}
	m.written[p] = append(spans, span)
}

func (m *copyMark) hasWritten(r *consumer.Record) bool {
	spans := m.written[r.Partition]
	i, _ := slices.BinarySearchFunc(spans, r.Offset+1, func(s offsetSpan, to int64) int { return cmp.Compare(s.to, to) })
	return i < len(spans) && spans[i].from <= r.Offset
}

// continues reports whether the line has the flags that an earlier run has printed.
func (j *copyJob) continues() bool { return j.after != nil }

// checkContinuation refuses a copy that may double or miss records because of what its target has.
func (j *copyJob) checkContinuation() error {
	p, m := &j.plan, j.after
	if m == nil {
		if p.targetOffsets <= 0 || j.Append {
			return nil
		}
		return fmt.Errorf("the target %s already has records (%s), so the copy may write them twice: "+
			"continue with the flags of the last run, or add --append", j.To, shown.Count(p.targetOffsets, "offset"))
	}

	const advice = "so the offsets of that run mean nothing: leave out its flags to copy from the start"
	extra := p.targetEnd() - m.end
	hasOtherID := m.target != 0 && m.target != shortID(p.target.ID)
	isKnown := !p.lacksTargetEnds
	hasShrunk := isKnown && extra < 0
	switch {
	case m.source != shortID(p.source.ID):
		return fmt.Errorf("the source %s is not the topic that the earlier run has read, %s, with --append if the target has records",
			j.Topic, advice)
	case m.end > 0 && (hasOtherID || hasShrunk):
		return fmt.Errorf("the target %s lacks what the earlier run has written, %s", j.To, advice)
	case isKnown && extra > m.unsure && !j.Append:
		return fmt.Errorf("the target %s has got %s since that run, so the copy may write records twice: "+
			"use the flags of the last run, or add --append if others write to the target", j.To, shown.Count(extra, "offset"))
	}
	return nil
}

// includeNewPartitions starts the partitions that the source has got since the earlier run. They start at 0, so that
// the copy reports what retention has deleted.
func (j *copyJob) includeNewPartitions() {
	if !j.continues() || j.after.partitions == 0 || j.where.single == nil {
		return
	}
	for _, p := range j.plan.source.Partitions {
		if _, named := j.where.single[p.ID]; !named && int64(p.ID) >= j.after.partitions {
			j.where.single[p.ID] = 0
		}
	}
}

// newMark returns the mark of a run that has written nothing yet.
func (j *copyJob) newMark() *copyMark {
	p := &j.plan
	m := &copyMark{source: shortID(p.source.ID), target: shortID(p.target.ID), end: p.targetEnd()}
	readsAll := j.Partition == nil && len(p.ranges)+len(p.late) == len(p.source.Partitions)
	if readsAll || (j.continues() && j.after.partitions > 0) {
		m.partitions = int64(len(p.source.Partitions))
	}
	if p.lacksTargetEnds {
		m.unsure = math.MaxInt64 / 2
	}
	if j.filtersTable() {
		m.written = map[int32][]offsetSpan{}
	}
	if j.filtersTable() && j.continues() {
		for p, spans := range j.after.written {
			m.written[p] = slices.Clone(spans)
		}
	}
	return m
}
