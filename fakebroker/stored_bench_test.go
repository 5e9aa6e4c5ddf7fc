//go:build linux

package fakebroker_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// readerEnv makes this test binary the reader of BenchmarkCatchUp.
const readerEnv = "OTTLA_CATCH_UP"

// init ends the process if it was started as that reader. TestMain cannot do so, because it is also built for other systems.
func init() {
	job, ok := os.LookupEnv(readerEnv)
	if !ok {
		return
	}
	if err := readStored(job); err != nil {
		fmt.Fprintln(os.Stderr, "reader:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// BenchmarkCatchUp reads a partition from disk over loopback, as a consumer that was away does. "copy" is io.Copy of the same segment
// files to a socket, which is sendfile: the aim is 80 % of its GB/s. The reader is another process, so cpu-s/GB is the sender's:
//
//	OTTLA_EFFORT=2000 go test -run '^$' -bench CatchUp -benchtime 5x ./fakebroker    with 2,000 MB
func BenchmarkCatchUp(b *testing.B) {
	dir := b.TempDir()
	k := fakebroker.Start(b, fakebroker.Dir(dir), fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("orders", 1))
	c, raw := connect(b, k), batch(b, strings.Repeat("x", 16<<10))
	stored, storedMB := 0, wiretest.Amount(b, 256)
	for ; stored < storedMB<<20; stored += len(raw) {
		require.Zero(b, produce(c, "orders", 0, raw).ErrorCode)
	}
	b.Run("copy", func(b *testing.B) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		defer l.Close()
		benchReader(b, l.Addr().String(), 0, stored, func() { copyStored(b, l, dir, stored) })
	})
	for _, mb := range []int{1, 5, 50} {
		b.Run(fmt.Sprintf("fetch=%dMiB", mb), func(b *testing.B) {
			benchReader(b, k.Addrs()[0], mb<<20, stored, func() {})
		})
	}
}

// benchReader has a process read what is stored b.N times, and serves it meanwhile.
func benchReader(b *testing.B, addr string, maxBytes, stored int, serve func()) {
	exe, err := os.Executable()
	require.NoError(b, err)
	reader := exec.Command(exe)
	reader.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d %d", readerEnv, addr, maxBytes, b.N*stored))
	reader.Stderr = os.Stderr
	began, used := time.Now(), cpuTime()
	require.NoError(b, reader.Start())
	serve()
	require.NoError(b, reader.Wait())
	gb := float64(b.N) * float64(stored) / 1e9
	b.ReportMetric((cpuTime()-used).Seconds()/gb, "cpu-s/GB")
	b.ReportMetric(gb/time.Since(began).Seconds(), "GB/s")
	b.ReportMetric(0, "ns/op")
}

// copyStored sends the segments of the partition b.N times.
func copyStored(b *testing.B, l net.Listener, dir string, stored int) {
	segments, err := filepath.Glob(filepath.Join(dir, "orders-0", "*.log"))
	require.NoError(b, err)
	to, err := l.Accept()
	require.NoError(b, err)
	defer to.Close()
	for range b.N {
		total := int64(0)
		for _, name := range segments {
			f, err := os.Open(name)
			require.NoError(b, err)
			n, err := io.Copy(to, f)
			require.NoError(b, err)
			require.NoError(b, f.Close())
			total += n
		}
		require.EqualValues(b, stored, total)
	}
}

// readStored does a job of benchReader: an address, the size of fetches or 0 for a plain stream, and how many bytes to read in all.
func readStored(job string) error {
	var addr string
	var maxBytes, total int
	if _, err := fmt.Sscan(job, &addr, &maxBytes, &total); err != nil {
		return err
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if maxBytes == 0 {
		return discard(conn, total)
	}
	r, offset := bufio.NewReaderSize(conn, 128), int64(0)
	for total > 0 {
		n, records, err := fetchStored(conn, r, offset, maxBytes)
		if err != nil {
			return err
		}
		if offset += records; n == 0 {
			offset = 0
		}
		total -= n
	}
	return nil
}

// fetchStored sends one Fetch and discards the response. It decodes only what the next request needs: the bytes and the
// number of whole records. All records have one size and their own batch.
func fetchStored(w io.Writer, r *bufio.Reader, offset int64, maxBytes int) (size int, records int64, err error) {
	req := fetchRequest("orders", 0, offset)
	req.MaxWaitMs, req.MaxBytes = 0, int32(maxBytes)
	req.Topics[0].Partitions[0].PartitionMaxBytes = int32(maxBytes)
	if _, err := w.Write(frameOf(nil, 12, req)); err != nil {
		return 0, 0, err
	}
	var fixed [4 + 5 + 4 + 2 + 4 + 1 + 1 + len("orders") + 1 + 4 + 2 + 8 + 8 + 8 + 1 + 4]byte // what stands before the records' size
	if _, err := io.ReadFull(r, fixed[:]); err != nil {
		return 0, 0, err
	}
	announced, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, 0, err
	}
	size = int(announced) - 1
	left := 4 + int(binary.BigEndian.Uint32(fixed[:])) - len(fixed) - len(binary.AppendUvarint(nil, announced))
	if left != size+3 {
		return 0, 0, fmt.Errorf("%d bytes are left of the answer, and %d of them are records", left, size)
	}
	if size > 0 {
		first, err := r.Peek(12)
		if err != nil {
			return 0, 0, err
		}
		records = int64(size) / int64(12+binary.BigEndian.Uint32(first[8:]))
	}
	return size, records, discard(r, left)
}

var discarded [256 << 10]byte

// discard reads n bytes, in pieces that are larger than those of io.Discard.
func discard(r io.Reader, n int) error {
	for n > 0 {
		got, err := r.Read(discarded[:min(n, len(discarded))])
		if err != nil {
			return err
		}
		n -= got
	}
	return nil
}
