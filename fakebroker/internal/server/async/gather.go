package async

import "sync/atomic"

// Gather calls start for each i below n, and calls then once when all have finished. Each start must cause exactly one
// call of done, from any goroutine.
func Gather(n int, start func(i int, done func()), then func()) {
	var finished atomic.Int64
	one := func() {
		if finished.Add(1) == int64(n) {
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
