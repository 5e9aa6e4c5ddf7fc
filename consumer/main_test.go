package consumer_test

import (
	"runtime"
	"testing"
)

// Most tests here start a broker and leave little on the heap, so Go would collect garbage every few MB. The ballast
// makes that rarer. It is never touched, and so takes no real memory.
func TestMain(m *testing.M) {
	ballast := make([]byte, 32<<20)
	m.Run()
	runtime.KeepAlive(ballast)
}
