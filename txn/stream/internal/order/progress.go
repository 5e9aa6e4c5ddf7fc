package order

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
)

// ranges says which records of one writer are processed. It has an odd number of rising offsets. Those below the first
// are processed, those from there to the second are not, those from there to the third are, and so on.
type ranges []int64

// upTo returns how many of the offsets are at most one.
func (r ranges) upTo(offset int64) int {
	i, _ := slices.BinarySearch(r, offset+1)
	return i
}

func (r ranges) has(offset int64) bool { return r.upTo(offset)%2 == 0 }

// add adds the record at an offset. The writer has no other one between from and that.
func (r *ranges) add(from, offset int64) {
	r.toggle(max(from, (*r)[r.upTo(offset)-1]))
	r.toggle(offset + 1)
}

// toggle begins or ends a range at an offset. Where two ranges meet, they become one.
func (r *ranges) toggle(offset int64) {
	if i, found := slices.BinarySearch(*r, offset); found {
		*r = slices.Delete(*r, i, i+1)
	} else {
		*r = slices.Insert(*r, i, offset)
	}
}

// from returns the ranges if all below an offset is processed. It also drops those of records that compaction has
// removed.
func (r ranges) from(offset int64) ranges {
	rest := r[r.upTo(offset):]
	if r.has(offset) {
		return rest
	}
	return append(ranges{offset}, rest...)
}

// areMajority reports whether most ranges of processed records are longer than the gap before them.
func (r ranges) areMajority() bool {
	votes := 0
	for ; len(r) > 1; r = r[2:] {
		votes += cmp.Compare(r[2]-r[1], r[1]-r[0])
	}
	return votes > 0
}

// sizeWith returns an upper bound of the bytes in the metadata, after the record at an offset was added.
func (r ranges) sizeWith(offset int64) int64 {
	const firstAndCount = 8
	span := max(r[len(r)-1], offset+1) - r[0]
	distances := int64(len(r) + 1)
	longest := int64(bits.Len64(uint64(span))/7 + 1)
	// A varint has one byte, and at most one more for each 128 of its value.
	return firstAndCount + min(distances*longest, distances+span/128)
}

// rangeBytes returns how much of the metadata is the queue's: what it has used, or its share of a half. So a writer with
// many wrong times gets most of the room, and the others can still sort.
func (q *queue) rangeBytes() int64 {
	return max(q.processed.sizeWith(0), maxMetadata/2/int64(len(q.partition.queues)))
}

// metadataPrefix begins the metadata of an offset above which records are processed. Unsigned varints follow, in
// base64:
//
//	for each writer   the first offset of its ranges, minus the committed offset
//	for each writer   the number of its further offsets; each of those minus the one before
//
// The second part is left out if no writer has further offsets.
const metadataPrefix = "done="

// maxMetadata is the bytes whose base64 fits into offset.metadata.max.bytes, which is 4,096.
const maxMetadata = 3060

// maxDistance is beyond any distance between two offsets. Sums of such numbers do not overflow.
const maxDistance = 1 << 42

// MaxWriters is the most writers whose first offsets fit into that, with 6 bytes each.
const MaxWriters = 500

// NewPartition returns a partition at its committed offset. It holds about budget bytes of records. ok is false if the
// metadata is for other writers.
func NewPartition(writers, budget int, offset int64, metadata string) (p *Partition, ok bool) {
	text, scattered := strings.CutPrefix(metadata, metadataPrefix)
	var b []byte
	var err error
	if scattered { // other metadata is that of Kafka Streams, or of a tool
		b, err = base64.RawStdEncoding.DecodeString(text)
	}
	ok = err == nil
	next := func() int64 {
		n, size := binary.Uvarint(b)
		ok = ok && (size > 0 || !scattered) && n < maxDistance
		b = b[max(size, 0):]
		return int64(n)
	}

	p = &Partition{Awaited: Never, queues: make([]queue, writers), budget: budget}
	for i := range p.queues {
		first := offset + next()
		p.queues[i] = queue{partition: p, writer: i, newest: map[uint64]*Entry{}, mark: Mark{Time: -1},
			processed: ranges{first}, upTo: first, end: first}
	}
	for i := 0; i < writers && len(b) > 0; i++ {
		r := &p.queues[i].processed
		for left := next(); left > 0 && ok; left-- {
			distance := next()
			ok = ok && distance > 0
			*r = append(*r, (*r)[len(*r)-1]+distance)
		}
		ok = ok && len(*r)%2 == 1
	}
	p.Commit(offset)
	return p, ok
}

// Metadata returns the text to commit with an offset. It is empty if no record above that is processed. overtaken means
// that the text has its second part.
func (p *Partition) Metadata(offset int64) (text string, overtaken bool) {
	var firsts, others []byte
	scattered := false
	for i := range p.queues {
		r := p.queues[i].processed.from(offset)
		scattered = scattered || r[len(r)-1] > offset
		overtaken = overtaken || len(r) > 1

		firsts = binary.AppendUvarint(firsts, uint64(r[0]-offset))
		others = binary.AppendUvarint(others, uint64(len(r)-1))
		for j, previous := range r[:len(r)-1] {
			others = binary.AppendUvarint(others, uint64(r[j+1]-previous))
		}
	}

	if !scattered {
		return "", false
	}
	if overtaken {
		firsts = append(firsts, others...)
	}
	return metadataPrefix + base64.RawStdEncoding.EncodeToString(firsts), overtaken
}
