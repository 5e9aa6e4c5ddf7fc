package async

import "sync"

// Gather calls start for each i below n, and calls then once when all have finished. Each start must cause exactly one
// call of done, from any goroutine.
func Gather(n int, start func(i int, done func()), then func()) {
	var mu sync.Mutex
	left := n
	one := func() {
		mu.Lock()
		left--
		last := left == 0
		mu.Unlock()
		if last {
			then()
		}
	}
	if n == 0 {
		then()
		return
	}
	for i := range n {
		start(i, one)
	}
}
