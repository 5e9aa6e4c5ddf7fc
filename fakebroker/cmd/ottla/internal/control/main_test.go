package control_test

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // each reset discards a cluster, and the heap is so small that collections would follow each other
	m.Run()
}
