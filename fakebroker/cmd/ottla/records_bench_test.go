package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// BenchmarkRecords times whole runs of the real binary, with plain lines as the baseline of each row, and kcat as a
// peer if it is installed. It reports the time and the process's CPU for each record. The broker is in this process.
// OTTLA_BINARY names another build to time, such as the last release. Run it with -benchtime 5x.
func BenchmarkRecords(b *testing.B) {
	const small, large = 500_000, 200_000
	dir := b.TempDir()
	exe := os.Getenv("OTTLA_BINARY")
	if exe == "" {
		exe = filepath.Join(dir, "ottla.exe")
		out, err := exec.Command("go", "build", "-o", exe, ".").CombinedOutput()
		require.NoError(b, err, "%s", out)
	}
	start := func(b *testing.B) *fakebroker.Cluster {
		return fakebroker.Start(b, fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("small", 6), fakebroker.Topic("large", 6))
	}
	lines := writeOrders(b, filepath.Join(dir, "small.txt"), small, 200)
	addr := start(b).Addrs()[0]
	timed(b, exe, "produce", "small", "-k", " ", lines, "-b", addr)
	timed(b, exe, "produce", "large", "-k", " ", writeOrders(b, filepath.Join(dir, "large.txt"), large, 1024), "-b", addr)
	dump := filepath.Join(dir, "small.jsonl")
	out, err := exec.Command(exe, "consume", "small", "-e", "-o", "jsonl", "-b", addr).Output()
	require.NoError(b, err)
	require.Equal(b, small, bytes.Count(out, []byte("\n")))
	require.NoError(b, os.WriteFile(dump, out, 0o600))

	for _, row := range []struct {
		name    string
		records int
		command []string
	}{
		{"produce/lines", small, []string{exe, "produce", "small", "-k", " ", lines}},
		{"produce/jsonl", small, []string{exe, "produce", "small", "--input", "jsonl", dump}},
		{"consume/lines", small, []string{exe, "consume", "small", "-e"}},
		{"consume/jsonl", small, []string{exe, "consume", "small", "-e", "-o", "jsonl"}},
		{"consume/kcat", small, []string{"kcat", "-C", "-t", "small", "-e", "-q", "-J"}},
		{"filter/lines", large, []string{exe, "consume", "large", "-e"}},
		{"filter/field", large, []string{exe, "consume", "large", "-e", "--filter", "customer > 9"}},
	} {
		b.Run(row.name, func(b *testing.B) {
			if _, err := exec.LookPath(row.command[0]); err != nil {
				b.Skip(err)
			}
			var wall, cpu time.Duration
			for b.Loop() {
				to, stop := addr, func() {}
				if row.command[1] == "produce" { // the topics that the other rows read must not grow
					empty := start(b)
					to, stop = empty.Addrs()[0], func() { empty.Close() }
				}
				took, used := timed(b, append(row.command, "-b", to)...)
				wall += took
				cpu += used
				stop()
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(wall)/float64(b.N*row.records), "ns/record")
			b.ReportMetric(float64(cpu)/float64(b.N*row.records), "cpu-ns/record")
		})
	}
}

// timed runs a program, and discards its output.
func timed(b *testing.B, command ...string) (wall, cpu time.Duration) {
	var errs bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = &errs
	began := time.Now()
	require.NoError(b, cmd.Run(), "%v: %s", command, &errs)
	return time.Since(began), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// writeOrders writes n lines with a key, a blank, and a JSON order of about size bytes. It returns the file's name.
func writeOrders(b *testing.B, file string, n, size int) string {
	r := rand.New(rand.NewPCG(1, 2))
	word := func() string { return strconv.FormatUint(r.Uint64()>>(20+r.IntN(24)), 36) }
	text := make([]byte, 0, n*(size+64))
	for i := range n {
		text = fmt.Appendf(text, "customer-%d ", i%10_000)
		end := len(text) + size - 40
		text = fmt.Appendf(text, `{"id":"%016x","customer":%d,"items":[`, r.Uint64(), r.IntN(1e6))
		for len(text) < end {
			text = fmt.Appendf(text, `{"sku":"SKU-%05d","title":"%s %s","quantity":%d},`, r.IntN(50_000), word(), word(), 1+r.IntN(5))
		}
		text = append(text[:len(text)-1], "]}\n"...)
	}
	require.NoError(b, os.WriteFile(file, text, 0o600))
	return file
}
