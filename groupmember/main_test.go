package groupmember_test

import (
	"flag"
	"runtime"
	"testing"
)

// In virtual time, goroutines mostly take turns. A second processor then only adds the cost of waking threads, and
// makes their order depend on the machine. The ballast takes no real memory, and makes garbage collections rarer.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		runtime.GOMAXPROCS(1) // the flag -cpu overrides it
		defer runtime.KeepAlive(make([]byte, 32<<20))
	}
	m.Run()
}
