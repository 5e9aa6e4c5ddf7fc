package harness_test

import (
	"runtime"
	"testing"
)

// In virtual time, goroutines mostly take turns. A second processor then only adds the cost of waking threads, and
// makes their order depend on the machine. The ballast takes no real memory, and makes garbage collections rarer.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1) // the flag -cpu overrides it, as in the stage flaky
	ballast := make([]byte, 32<<20)
	m.Run()
	runtime.KeepAlive(ballast)
}
