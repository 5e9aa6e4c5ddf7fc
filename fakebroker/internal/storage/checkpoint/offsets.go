package checkpoint

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Checkpoint files are text: the version of the form, the number of entries,
// one entry a line.
//
//	offsets (recovery-point-, replication-,     epochs (leader-epoch-checkpoint,
//	log-start-, cleaner-offset-checkpoint)      one per log)
//
//	0                                           0
//	2                                           2
//	orders 0 120                                0 0
//	orders 1 98                                 3 57
//	topic, partition, offset                    epoch, its start offset

// ErrCorrupt marks a checkpoint file that cannot be used.
var ErrCorrupt = errors.New("storage: corrupt checkpoint")

// Version is the first line of every checkpoint file.
const Version = 0

// Partition is the caller's type for a topic partition.
type Partition interface{ ~partition }

type partition = struct {
	Topic     string
	Partition int32
}

// AppendOffsets appends an offset checkpoint, sorted by topic and partition.
func AppendOffsets[P Partition](dst []byte, offsets map[P]int64) []byte {
	sorted := slices.SortedFunc(maps.Keys(offsets), func(x, y P) int {
		a, b := partition(x), partition(y)
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	dst = fmt.Appendf(dst, "%d\n%d\n", Version, len(sorted))
	for _, p := range sorted {
		dst = fmt.Appendf(dst, "%s %d %d\n", partition(p).Topic, partition(p).Partition, offsets[p])
	}
	return dst
}

// ParseOffsets reads offsets per partition.
func ParseOffsets[P Partition](b []byte) (map[P]int64, error) {
	lines, err := ParseLines(b, 3)
	if err != nil {
		return nil, err
	}
	offsets := make(map[P]int64, len(lines))
	for _, f := range lines {
		index, err1 := strconv.ParseInt(f[1], 10, 32)
		offset, err2 := strconv.ParseInt(f[2], 10, 64)
		parsed := err1 == nil && err2 == nil
		if !parsed || index < 0 || offset < 0 {
			return nil, fmt.Errorf("%w: %q is no topic, partition and offset", ErrCorrupt, strings.Join(f, " "))
		}
		offsets[P{Topic: f[0], Partition: int32(index)}] = offset
	}
	return offsets, nil
}

// EpochEntry says at which offset a leader epoch began.
type EpochEntry struct {
	Epoch       int32
	StartOffset int64
}

// AppendEpochs appends leader epochs in the file's form.
func AppendEpochs(dst []byte, entries []EpochEntry) []byte {
	dst = fmt.Appendf(dst, "%d\n%d\n", Version, len(entries))
	for _, e := range entries {
		dst = fmt.Appendf(dst, "%d %d\n", e.Epoch, e.StartOffset)
	}
	return dst
}

// ParseEpochs reads leader epochs. Epochs and offsets must rise.
func ParseEpochs(b []byte) ([]EpochEntry, error) {
	lines, err := ParseLines(b, 2)
	if err != nil {
		return nil, err
	}
	entries := make([]EpochEntry, 0, len(lines))
	last := EpochEntry{Epoch: -1, StartOffset: -1}
	for _, f := range lines {
		epoch, err1 := strconv.ParseInt(f[0], 10, 32)
		offset, err2 := strconv.ParseInt(f[1], 10, 64)
		e := EpochEntry{Epoch: int32(epoch), StartOffset: offset}
		parsed := err1 == nil && err2 == nil
		if !parsed || e.Epoch <= last.Epoch || e.StartOffset <= last.StartOffset {
			return nil, fmt.Errorf("%w: epoch line %q after (%d %d)", ErrCorrupt, strings.Join(f, " "), last.Epoch, last.StartOffset)
		}
		entries, last = append(entries, e), e
	}
	return entries, nil
}

// ParseLines checks version and count and splits each entry into fields.
func ParseLines(b []byte, fields int) ([][]string, error) {
	if len(b) == 0 {
		return nil, nil // Kafka takes an empty file for one without entries
	}
	text, whole := bytes.CutSuffix(b, []byte("\n"))
	lines := strings.Split(string(text), "\n")
	if !whole || len(lines) < 2 {
		return nil, fmt.Errorf("%w: cut off after %d bytes", ErrCorrupt, len(b))
	}
	if lines[0] != strconv.Itoa(Version) {
		return nil, fmt.Errorf("%w: version %q, only %d is known", ErrCorrupt, lines[0], Version)
	}
	entries := lines[2:]
	if n, err := strconv.Atoi(lines[1]); err != nil || n != len(entries) {
		return nil, fmt.Errorf("%w: %q entries announced, %d found", ErrCorrupt, lines[1], len(entries))
	}
	split := make([][]string, len(entries))
	for i, line := range entries {
		split[i] = strings.Fields(line)
		if len(split[i]) != fields {
			return nil, fmt.Errorf("%w: line %q has %d fields, %d are expected", ErrCorrupt, line, len(split[i]), fields)
		}
	}
	return split, nil
}
