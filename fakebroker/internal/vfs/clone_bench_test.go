package vfs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkClone clones 100 directories of 6 files: 1 GB in blocks of 1 MB.
func BenchmarkClone(b *testing.B) {
	fs, mega := NewMem(), make([]byte, 1<<20)
	for i := range 100 {
		require.NoError(b, fs.MkdirAll(fmt.Sprint(i)))
		for j := range 6 {
			require.NoError(b, WriteFile(fs, fmt.Sprint(i, "/", j), []byte("small")))
		}
		f, err := fs.Open(fmt.Sprint(i, "/0"), ReadWrite)
		require.NoError(b, err)
		for range 10 {
			f.(*memFile).n.appendBlock(mega)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		fs.Clone()
	}
}

// appendBlock appends a block that others may have, too.
func (n *inode) appendBlock(data []byte) {
	n.blocks = append(n.blocks, block{off: n.size, data: data[:len(data):len(data)]})
	n.size += int64(len(data))
}
