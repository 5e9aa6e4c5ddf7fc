package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// Store is a stream.Store on disk, for stream.OnDisk. It is safe for concurrent use.
type Store struct {
	db     *pebble.DB
	health *health

	writer  chan struct{} // holds a token during Apply
	applied uint64        // the number of the last Apply; guarded by writer
	flushed atomic.Bool   // level 0 may have grown

	mu      sync.Mutex // orders the start of a call and the end of the Store
	calls   sync.WaitGroup
	closing chan struct{} // closed by Close
	closed  chan struct{} // closed after db
}

// enter begins a call. Unless it fails, end the call with s.calls.Done.
func (s *Store) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.health.err(); err != nil {
		return err
	}
	if s.isClosing() {
		return s.health.wrap(errClosed)
	}
	s.calls.Add(1)
	return nil
}

func (s *Store) isClosing() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}

// Get returns a copy of the value, or nil if there is no such key.
func (s *Store) Get(key []byte) ([]byte, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.calls.Done()
	stored, closer, err := s.db.Get(rowKey(key))
	if err == pebble.ErrNotFound {
		return nil, s.health.err()
	}
	if err != nil {
		return nil, s.health.check(err)
	}
	value := append([]byte{}, stored...)
	if err := s.health.check(closer.Close()); err != nil {
		return nil, err
	}
	return value, nil
}

// Scan yields the keys from one up to but not including the other, in order, until yield returns false. It sees the
// rows as they were when it began. The slices are valid only during the call of yield, which must not change them.
func (s *Store) Scan(from, to []byte, yield func(key, value []byte) bool) (err error) {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.calls.Done()
	if bytes.Compare(from, to) >= 0 {
		return nil
	}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: rowKey(from), UpperBound: rowKey(to)})
	if err != nil {
		return s.health.check(err)
	}
	defer func() { err = s.health.check(it.Close()) }() // also if yield panics
	for it.First(); it.Valid(); it.Next() {
		value, err := it.ValueAndErr()
		if value == nil {
			value = []byte{}
		}
		if s.health.check(err) != nil || !yield(it.Key()[1:], value) {
			break
		}
	}
	return nil
}

// maxBatch is below the size at which Pebble panics, on 32 bits too. rowOverhead bounds what a batch adds to a row.
const maxBatch, rowOverhead = math.MaxInt32 - 1<<20, 12

// Apply writes all rows or none. A nil value deletes. The rows of one call must be smaller than 2 GiB.
func (s *Store) Apply(rows map[string][]byte) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.calls.Done()
	keys, size := make([]string, 0, len(rows)), int64(64) // for the header and the counters
	for key, value := range rows {
		keys, size = append(keys, key), size+int64(len(key))+int64(len(value))+rowOverhead
	}
	if size > maxBatch {
		return s.health.wrap(fmt.Errorf("%d rows have %d bytes, and one write must be below 2 GiB: write fewer at once",
			len(rows), size))
	}
	slices.Sort(keys) // a memtable takes sorted keys faster
	b := s.db.NewBatchWithSize(int(size))
	defer b.Close()
	key := []byte{rowPrefix}
	var err error
	for _, k := range keys {
		key = append(key[:1], k...)
		if rows[k] == nil {
			err = errors.Join(err, b.Delete(key, nil))
		} else {
			err = errors.Join(err, b.Set(key, rows[k], nil))
		}
	}

	s.writer <- struct{}{}
	defer func() { <-s.writer }()
	s.awaitCompaction()
	s.applied++
	if err := s.health.check(errors.Join(err, count(b, s.applied))); err != nil {
		return err
	}
	return s.health.check(b.Commit(pebble.Sync)) // see logFile
}

const (
	// maxSublevels is the number of layers of files in level 0 from which writes wait. A read looks at each.
	maxSublevels = 20
	// slowDisk is the wait after which Apply warns.
	slowDisk = 10 * time.Second
)

// awaitCompaction is the backpressure for writes that are faster than the disk.
func (s *Store) awaitCompaction() {
	if !s.flushed.Swap(false) {
		return
	}
	warning := time.AfterFunc(slowDisk, func() {
		s.health.log.Warn("pebblestore: writes wait for compaction. Raise Memory, or use a faster disk", "for", slowDisk)
	})
	defer warning.Stop()
	for s.health.err() == nil && s.compactionLags() {
		_ = wait.Sleep(s.health.working, 10*time.Millisecond) // the loop checks the store's health
	}
}

// compactionLags reports whether level 0 is too high, and a compaction is at work. Pebble leaves any number of
// sublevels alone while few files overlap at one key. Only more writes can change that.
func (s *Store) compactionLags() bool {
	m := s.db.Metrics()
	return m.Levels[0].Sublevels >= maxSublevels && m.Compact.NumInProgress > 0
}

// Close waits for the calls that are running, syncs the data and unlocks the directory. Later calls return an error.
// Close returns the Store's failure, if it had one. You may call it again.
func (s *Store) Close() error {
	s.mu.Lock()
	if !s.isClosing() {
		close(s.closing)
	}
	s.mu.Unlock()
	<-s.closed
	return s.health.err()
}

// closeWhenDone also closes the database after a failure, or Pebble would repeat a failed compaction without pause.
func (s *Store) closeWhenDone() {
	defer close(s.closed)
	select {
	case <-s.closing:
	case <-s.health.working.Done():
		s.health.log.Error("pebblestore: the store has failed, and writes nothing more", "error", s.health.err())
	}
	_ = s.enter() // it fails now, but first waits for a call that is just entering
	s.calls.Wait()
	s.health.fail(s.db.Close())
}
