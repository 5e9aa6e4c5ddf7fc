package pebblestore

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// The keys in the database are
//
//	'c' number (8)   counts the calls of Apply; it has no value
//	'r' key          a row
//
// Call n sets the counter n, and deletes n-1 unless that is 1. So the first and the last counter exist, and any other
// shows a gap. Pebble alone would miss some gaps: it takes a damaged manifest for one that a crash has cut short.
const counterPrefix, rowPrefix = 'c', 'r'

func rowKey(key []byte) []byte { return append(append(make([]byte, 0, 1+len(key)), rowPrefix), key...) }

func counterKey(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{counterPrefix}, n) }

// count makes b call number n.
func count(b *pebble.Batch, n uint64) error {
	if n > 2 {
		if err := b.Delete(counterKey(n-1), nil); err != nil {
			return err
		}
	}
	return b.Set(counterKey(n), nil, nil)
}

// lastCall returns the number of the last call that db has, or an error if it lacks an earlier one.
func lastCall(db *pebble.DB) (uint64, error) {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte{counterPrefix}, UpperBound: []byte{counterPrefix + 1}})
	if err != nil {
		return 0, err
	}
	var counters []uint64
	for it.First(); it.Valid() && len(it.Key()) == 1+8 && len(counters) < 3; it.Next() {
		counters = append(counters, binary.BigEndian.Uint64(it.Key()[1:]))
	}
	switch err := it.Close(); {
	case err != nil || len(counters) == 0:
		return 0, err
	case counters[0] != 1:
		return 0, damaged(errors.New("the first writes are missing"))
	case len(counters) > 2:
		return 0, damaged(fmt.Errorf("writes after number %d are missing, although later ones are there", counters[1]))
	}
	return counters[len(counters)-1], nil
}
