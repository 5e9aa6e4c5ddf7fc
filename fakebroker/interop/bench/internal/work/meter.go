package work

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/proc"
)

// Meter measures this process between Start and Stop. Main reports its errors.
type Meter struct {
	profile string
	began   time.Time
	cpu     time.Duration
	allocs  uint64
	figures Figures
	err     error
}

// Start collects the garbage of the preparation, and starts the clocks.
func (m *Meter) Start() {
	runtime.GC()
	if m.profile != "" {
		f, err := os.Create(m.profile + ".cpu.pprof")
		m.note(err)
		if err == nil {
			m.note(pprof.StartCPUProfile(f))
		}
	}
	m.cpu, m.allocs = m.read()
	m.began = time.Now()
}

// Stop stops the clocks after a number of records.
func (m *Meter) Stop(records int) {
	wall := time.Since(m.began)
	cpu, allocs := m.read()
	peak, err := proc.PeakMemory(os.Getpid())
	m.note(err)
	m.figures = Figures{
		Records: records, CPU: (cpu - m.cpu).Seconds(), Wall: wall.Seconds(),
		PeakMemory: peak, Allocs: allocs - m.allocs,
	}
	if m.profile != "" {
		pprof.StopCPUProfile()
		runtime.GC() // the heap profile is that of the last collection
		f, err := os.Create(m.profile + ".heap.pprof")
		m.note(err)
		if err == nil {
			m.note(errors.Join(pprof.Lookup("allocs").WriteTo(f, 0), f.Close()))
		}
	}
}

// Run measures a program in place of this process. Its peak memory is at least that of this process so far.
func (m *Meter) Run(cmd *exec.Cmd, records int) error {
	began := time.Now()
	if err := proc.Run(cmd); err != nil {
		return err
	}
	state := cmd.ProcessState
	m.figures = Figures{
		Records: records, CPU: (state.UserTime() + state.SystemTime()).Seconds(), Wall: time.Since(began).Seconds(),
		PeakMemory: proc.PeakMemoryOf(state),
	}
	return nil
}

// restartWall leaves the time so far out of the wall time, such as the wait to join a group. Its CPU time still counts.
func (m *Meter) restartWall() { m.began = time.Now() }

func (m *Meter) read() (cpu time.Duration, allocs uint64) {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	cpu, err := proc.CPU(os.Getpid())
	m.note(err)
	return cpu, stats.Mallocs
}

func (m *Meter) note(err error) { m.err = errors.Join(m.err, err) }
