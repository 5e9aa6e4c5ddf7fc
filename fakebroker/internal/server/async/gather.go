package async

import "sync"

// Gather asks n questions and calls then once when all are answered. ask must have done called exactly once, from
// whatever goroutine.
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
