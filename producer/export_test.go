package producer

// PoisonBuffers makes the producer overwrite every buffer it gets back, so that a test sees who still reads it.
func PoisonBuffers(p *Producer) { p.mem.Poison = true }

// LimitPendingCallbacks sets how many records may wait for their callbacks. Call it before the first record.
func LimitPendingCallbacks(p *Producer, n int64) { p.callbacks.limit = n }

// BufferUsed is what is charged to buffer.memory.
func BufferUsed(p *Producer) int {
	used, _ := p.mem.Used()
	return used
}

// HoldLoop stops the loop until release is called, so that all work since then meets in one iteration.
func HoldLoop(p *Producer) (release func()) {
	held, released := make(chan struct{}), make(chan struct{})
	p.loop.control(func() {
		close(held)
		<-released
	})
	<-held
	return func() { close(released) }
}
