// These tests need the overlay. They ask for more processors, as a library may do at its start.
package processors

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

func TestGOMAXPROCS(t *testing.T) {
	runtime.GOMAXPROCS(4)
	synctest.Test(t, logOrder)
}

func TestSetDefaultGOMAXPROCS(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	synctest.Test(t, logOrder)
}

func logOrder(t *testing.T) {
	if n := runtime.GOMAXPROCS(0); n != 1 {
		t.Errorf("a seeded run has %d processors", n)
	}

	var order []int
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range 100 {
		all.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			order = append(order, i)
		})
	}
	all.Wait()
	t.Log(order)
}
