package vfs

import (
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whatever is done to a file on one side, the other side does not see it: the change must not reach blocks that both have.
func TestCloneAndOriginalGoTheirOwnWays(t *testing.T) {
	changes := map[string]func(t *testing.T, fs *MemFS, letter string){
		"append": func(t *testing.T, fs *MemFS, letter string) {
			write(t, fs, letter, func(f File, b []byte) { _, _ = f.Append(b) })
		},
		"truncate and append": func(t *testing.T, fs *MemFS, letter string) {
			write(t, fs, letter, func(f File, b []byte) { _ = f.Truncate(1_001); _, _ = f.Append(b) })
		},
		"begin anew": func(t *testing.T, fs *MemFS, letter string) { require.NoError(t, WriteFile(fs, "d/f", []byte(letter))) },
		"replace": func(t *testing.T, fs *MemFS, letter string) {
			require.NoError(t, WriteFileAtomic(fs, "d/f", []byte(letter), true))
		},
		"remove": func(t *testing.T, fs *MemFS, _ string) { require.NoError(t, fs.RemoveAll("d")) },
		"append twice": func(t *testing.T, fs *MemFS, letter string) {
			write(t, fs, letter, func(f File, b []byte) { _, _ = f.Append(b); _, _ = f.Append(b) })
		},
	}
	for name, change := range changes {
		for other, next := range changes {
			t.Run(name+", then "+other, func(t *testing.T) {
				fs := NewMem()
				require.NoError(t, fs.MkdirAll("d"))
				for range 100 { // small appends leave spare capacity in the last block
					write(t, fs, "a", func(f File, _ []byte) { _, _ = f.Append([]byte("aaaaaaaaaaaaa")) })
				}
				clone := fs.Clone()
				again := clone.Clone()
				before := tree(t, fs)
				require.Equal(t, before, tree(t, clone))
				change(t, fs, "b")
				require.Equal(t, before, tree(t, clone))
				require.NotEqual(t, before, tree(t, fs))
				after := tree(t, fs)
				next(t, clone, "c")
				require.Equal(t, after, tree(t, fs))
				require.Equal(t, before, tree(t, again))
			})
		}
	}
}

func write(t *testing.T, fs *MemFS, letter string, how func(f File, b []byte)) {
	f, err := fs.Open("d/f", Create)
	require.NoError(t, err)
	how(f, []byte(strings.Repeat(letter, 50)))
	require.NoError(t, f.Close())
}

func tree(t *testing.T, fs *MemFS) string {
	if _, err := fs.Stat("d/f"); err != nil {
		return "nothing"
	}
	return content(t, fs, "d/f")
}

// A writer counts up in one file after the other, and makes and renames others, while clones are made: each clone is the
// disk at one moment of the call.
func TestCloneIsOneMoment(t *testing.T) {
	const files = 40
	fs := NewMem()
	open := make([]File, files)
	for i := range open {
		require.NoError(t, fs.MkdirAll(fmt.Sprint(i)))
		open[i], _ = fs.Open(fmt.Sprint(i, "/log"), Create)
		_, _ = open[i].Append(make([]byte, 8))
	}
	started, stop := make(chan struct{}), make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { // ends with stop
		for n := uint64(1); ; n++ {
			for i, f := range open {
				_, _ = f.Append(binary.BigEndian.AppendUint64(nil, n))
				if i%10 == 0 {
					_ = WriteFileAtomic(fs, fmt.Sprint(i, "/count"), binary.BigEndian.AppendUint64(nil, n), false)
				}
			}
			if n == 1 {
				close(started)
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	<-started
	for range 25 {
		clone := fs.Clone()
		var first, last uint64
		for i := range files {
			log := content(t, clone, fmt.Sprint(i, "/log"))
			n := binary.BigEndian.Uint64([]byte(log[len(log)-8:]))
			require.Len(t, log, int(n+1)*8)
			if i == 0 {
				first, last = n, n
			}
			require.True(t, n == last || n == last-1 && n == first-1, "file %d is at %d, the one before it at %d, the first at %d", i, n, last, first)
			if last = n; i%10 == 0 {
				count := binary.BigEndian.Uint64([]byte(content(t, clone, fmt.Sprint(i, "/count"))))
				require.True(t, count == n || count == n-1, "file %d is at %d, its count at %d", i, n, count)
			}
		}
	}
	close(stop)
	writer.Wait()
}
