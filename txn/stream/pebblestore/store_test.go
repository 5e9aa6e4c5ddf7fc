package pebblestore

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
)

var _ stream.Store = (*Store)(nil)

var small, quiet = Memory(minMemory), Logger(slog.New(slog.DiscardHandler))

func on(fs vfs.FS) Option { return func(c *config) { c.fs = fs } }

// open opens a small Store, which the end of the test closes.
func open(t *testing.T, dir string, opts ...Option) *Store {
	t.Helper()
	s, err := Open(dir, append([]Option{small, quiet}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() }) // tests that expect no failure check Close themselves
	return s
}

// noise returns bytes that cannot be compressed.
func noise(seed uint64, n int) []byte {
	b, r := make([]byte, n), rand.NewPCG(seed, 0)
	for i, word := 0, uint64(0); i < n; i, word = i+1, word>>8 {
		if i%8 == 0 {
			word = r.Uint64()
		}
		b[i] = byte(word)
	}
	return b
}

func TestStoreEqualsAMap(t *testing.T) {
	r, dir, model := rand.New(rand.NewPCG(1, 2)), t.TempDir(), map[string][]byte{}
	key := func() string { // short ones, so that they repeat and are prefixes of each other
		b := make([]byte, r.IntN(5))
		for i := range b {
			b[i] = "\x00cr\xff"[r.IntN(4)]
		}
		return string(b)
	}
	s := open(t, dir)
	for step := range 3000 {
		switch n := r.IntN(200); {
		case n == 0:
			require.NoError(t, s.Close())
			s = open(t, dir)
		case n < 70:
			rows := map[string][]byte{}
			for range r.IntN(12) {
				rows[key()] = [][]byte{nil, {}, noise(r.Uint64(), 9), noise(r.Uint64(), r.IntN(10_000))}[r.IntN(4)]
			}
			if n == 1 {
				rows[key()] = noise(r.Uint64(), 1<<20) // more than a memtable
			}
			require.NoError(t, s.Apply(rows))
			for k, v := range rows {
				if model[k] = slices.Clone(v); v == nil {
					delete(model, k)
				}
				clear(v) // the Store has its own copy
			}
		case n < 170:
			k := key()
			got, err := s.Get([]byte(k))
			require.NoError(t, err)
			require.Equal(t, model[k], got, "step %d, key %q", step, k)
			clear(got)
		default:
			from, to, limit := key(), key(), 1+r.IntN(50)
			var want, got []string
			for _, k := range slices.Sorted(maps.Keys(model)) {
				if k >= from && k < to && len(want) < limit {
					want = append(want, k)
				}
			}
			require.NoError(t, s.Scan([]byte(from), []byte(to), func(k, v []byte) bool {
				require.Equal(t, model[string(k)], v)
				got = append(got, string(k))
				return len(got) < limit
			}))
			require.Equal(t, want, got, "step %d, from %q to %q", step, from, to)
		}
	}
	require.NoError(t, s.Close())
}

func TestReadersSeeWholeCallsUntilClose(t *testing.T) {
	s := open(t, t.TempDir())
	var all, begun sync.WaitGroup
	for writer := range 4 {
		begun.Add(1)
		all.Go(func() {
			var err error
			for i := 0; err == nil; i++ {
				if i == 100 {
					begun.Done()
				}
				value, seen := fmt.Append(nil, writer, i), map[string]bool{}
				if err = s.Apply(map[string][]byte{"a": value, "b": value}); err == nil {
					err = s.Scan(nil, []byte("z"), func(_, v []byte) bool { seen[string(v)] = true; return true })
					assert.LessOrEqual(t, len(seen), 1)
				}
			}
			assert.ErrorIs(t, err, errClosed)
		})
	}
	begun.Wait()
	require.NoError(t, s.Close())
	all.Wait()
}

func TestCloseWaitsForAScanAndLaterCallsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		require.NoError(t, s.Apply(map[string][]byte{"a": {1}}))
		closed := make(chan error, 1)
		require.NoError(t, s.Scan(nil, []byte("z"), func(_, value []byte) bool {
			go func() { closed <- s.Close() }()
			synctest.Wait()
			require.Empty(t, closed)
			require.Equal(t, []byte{1}, value)
			return true
		}))
		require.NoError(t, <-closed)
		_, err := s.Get(nil)
		for _, err := range []error{err, s.Apply(nil), s.Scan(nil, nil, nil)} {
			require.ErrorContains(t, err, "the Store is closed: close it only after App.Run has returned")
		}
		require.NoError(t, s.Close())
	})
}

func TestAPanicOfYieldLeavesTheStoreWhole(t *testing.T) {
	s := open(t, t.TempDir())
	require.NoError(t, s.Apply(map[string][]byte{"a": {1}}))
	require.Panics(t, func() { _ = s.Scan(nil, []byte("z"), func(_, _ []byte) bool { panic("bug") }) })
	require.NoError(t, s.Close())
}

func TestTooLargeACallIsRefusedAndTheStoreGoesOn(t *testing.T) {
	s, rows, value := open(t, t.TempDir()), map[string][]byte{}, make([]byte, 1<<20)
	for i := range 2048 {
		rows[fmt.Sprint(i)] = value
	}
	require.ErrorContains(t, s.Apply(rows), "must be below 2 GiB")
	require.NoError(t, s.Apply(map[string][]byte{"a": {1}}))
}

// The sample has a table and a log. Never edit it: later releases must open it.
func TestADirectoryOfVersion1Opens(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/released/v0.1.0")))
	s := open(t, dir)
	n, err := s.Get([]byte("n"))
	require.NoError(t, err)
	require.Equal(t, "3", string(n))
	require.EqualValues(t, 6, s.applied)
}

func TestPebbleLogsToSlog(t *testing.T) {
	var text strings.Builder
	s := open(t, t.TempDir(), Logger(slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	require.NoError(t, s.Close())
	require.Contains(t, text.String(), `level=DEBUG msg="pebble: `)
	require.NotContains(t, text.String(), "level=ERROR")

	require.Panics(t, func() { s.health.Fatalf("L%d is empty", 3) })
	require.Contains(t, text.String(), `level=ERROR msg="pebblestore: a fatal error of Pebble: L3 is empty"`)
}
