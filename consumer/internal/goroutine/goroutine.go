// Package goroutine identifies the goroutines of the application, and shields the consumer's own from them.
package goroutine

import (
	"bytes"
	"runtime"
	"strings"
)

// ID returns the start of the calling goroutine's stack trace, such as "goroutine 7 ". It identifies the
// goroutine in a dump of all stacks.
func ID() string {
	var buf [64]byte
	line := buf[:runtime.Stack(buf[:], false)]
	if i := bytes.IndexByte(line, '['); i > 0 {
		return string(line[:i])
	}
	return ""
}

// maxStacks limits the size of the stack dump that Stack searches.
const maxStacks = 4 << 20

// Stack returns the stack of a goroutine, or "" if it is not in the dump.
func Stack(id string) string {
	if id == "" {
		return ""
	}
	buf := make([]byte, 1<<16)
	for {
		n := runtime.Stack(buf, true)
		if n < len(buf) || len(buf) >= maxStacks {
			buf = buf[:n]
			break
		}
		buf = make([]byte, 2*len(buf))
	}
	for part := range strings.SplitSeq(string(buf), "\n\n") {
		if strings.HasPrefix(part, id) {
			return part
		}
	}
	return ""
}

// Isolate calls an application's function in its own goroutine and waits for it. If the function calls
// runtime.Goexit, as t.FailNow does, it does not end a goroutine of the consumer.
func Isolate(f func()) {
	done := make(chan struct{})
	go func() { // ends with f
		defer close(done)
		f()
	}()
	<-done
}
