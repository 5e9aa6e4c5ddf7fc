package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkDev starts the real binary with three brokers, lets it rest for two seconds, and presses Ctrl-C. It fails if a median is above
// its limit, so it needs a quiet machine.
func BenchmarkDev(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("the memory is read from /proc")
	}
	exe := filepath.Join(b.TempDir(), "ottla")
	out, err := exec.Command("go", "build", "-o", exe, ".").CombinedOutput()
	require.NoError(b, err, "%s", out)
	seen := map[string][]float64{}
	note := func(unit string, v float64) { seen[unit] = append(seen[unit], v) }
	for b.Loop() {
		began := time.Now()
		d := startDev(b, exe, nil, "--topic", "orders:6")
		note("ms-to-start", time.Since(began).Seconds()*1000)
		time.Sleep(2 * time.Second)
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", d.cmd.Process.Pid))
		require.NoError(b, err)
		_, resident, _ := strings.Cut(string(status), "VmRSS:")
		var kib float64
		_, err = fmt.Sscan(resident, &kib)
		require.NoError(b, err)
		note("MiB-at-rest", kib/1024)
		began = time.Now()
		d.interrupt(b)
		note("ms-to-stop", time.Since(began).Seconds()*1000)
	}
	b.ReportMetric(0, "ns/op")
	for unit, limit := range map[string]float64{"ms-to-start": 100, "MiB-at-rest": 50, "ms-to-stop": 1000} {
		slices.Sort(seen[unit])
		median := seen[unit][len(seen[unit])/2]
		if b.ReportMetric(median, unit); median > limit {
			b.Errorf("%s: the median of %.0f is above %.0f", unit, seen[unit], limit)
		}
	}
}
