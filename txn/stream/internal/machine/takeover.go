package machine

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
)

// JavaMetadata reads the text beside an offset that Kafka Streams has committed. It is the Base64 of
//
//	version (1) | partition time (8) | from version 2: count (4), and for each number: length (4) | name | value (8)
func JavaMetadata(text string) (numbers map[string]int64, ok bool) {
	b, err := base64.StdEncoding.DecodeString(text)
	knownVersion := len(b) >= 9 && (b[0] == 1 || b[0] == 2)
	if err != nil || !knownVersion {
		return nil, false
	}
	numbers = map[string]int64{}
	for b = b[min(len(b), 13):]; len(b) >= 12; {
		n := uint64(binary.BigEndian.Uint32(b))
		if n > uint64(len(b)-12) {
			return nil, false
		}
		numbers[string(b[4:4+n])], b = int64(binary.BigEndian.Uint64(b[4+n:])), b[12+n:]
	}
	return numbers, true
}

// TakesOver reports whether the last commit of the task was by Kafka Streams, so that any rows are those of that.
func (st *StageTask) TakesOver() bool {
	return !st.task.hasCommitted && slices.ContainsFunc(st.task.Inputs, func(in *Input) bool {
		_, ok := JavaMetadata(in.metadata)
		return ok
	})
}

// SentByJava returns the close time up to which Kafka Streams has sent the windows of a store. It has one only with
// EmitStrategy.onWindowClose. That sends once a second, so it stops with windows that are closed and not sent.
func (st *StageTask) SentByJava(s *Store) (closeTime int64, ok bool) {
	for _, in := range st.inputs {
		numbers, _ := JavaMetadata(in.metadata)
		if n, found := numbers[s.Name]; found {
			closeTime, ok = max(closeTime, n), true
		}
	}
	return closeTime, ok
}
