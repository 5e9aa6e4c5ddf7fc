//go:build !linux

package proc

import (
	"errors"
	"os"
	"os/exec"
	"time"
)

var errNotLinux = errors.New("the benchmark needs Linux to read the CPU time and memory of processes")

func tie(*exec.Cmd) {}

// CPU needs Linux.
func CPU(int) (time.Duration, error) { return 0, errNotLinux }

// PeakMemory needs Linux.
func PeakMemory(int) (int64, error) { return 0, errNotLinux }

// PeakMemoryOf needs Linux.
func PeakMemoryOf(*os.ProcessState) int64 { return 0 }
