package machine

import "time"

// broker is the pipeline of produce requests to one broker.
type broker struct {
	machine  *Machine
	id       int32
	inFlight int // requests that wait for a response
	// inFlightBytes is the size of their batches. window limits it, unless it is zero.
	inFlightBytes, window int
	responses             int
	refusing              bool // the last response has refused all its batches
	pace                  pace
	// preparing counts batches of its partitions that are being compressed.
	preparing int
	active    []*Partition // partitions with an open batch or queued batches
	start     int          // index in active where the next request starts, for fairness
	retries   []time.Time  // when its partitions retry; a few for each length of back-off
	dirty     bool         // state has changed, so Step must call drain
	wakeAt    time.Time    // when Step must call drain even without an event
}

// Request is one produce request: at most one batch for each partition, in the
// order of Batches. The driver sets Results (parallel to Batches) or Err.
type Request struct {
	Broker  int32
	Batches []*Batch
	Size    int // of the batches together

	// Results has the broker's result for each batch, if a response arrived.
	Results []Result
	// Err is why there is no response. Written is set if the request may have reached the broker.
	Err     error
	Written bool
	// Fatal means that a retry will not help: authentication failed, or the client is closed.
	Fatal bool
	// Recalled means that the request was cancelled before it was written. A batch then keeps the error of its previous
	// attempt, which is more useful than Err.
	Recalled bool

	// Window, if not zero, is how many bytes may be in flight to the broker from now on. It needs Config.Window.
	Window int

	// Owner is for the driver; it survives recycling.
	Owner any

	pipeline *broker
	sentAt   time.Time
}

func (m *Machine) broker(id int32) *broker {
	if id < 0 {
		return m.leaderless
	}
	for _, b := range m.brokers {
		if b.id == id {
			return b
		}
	}
	b := &broker{machine: m, id: id, wakeAt: never, window: m.cfg.Window}
	m.brokers = append(m.brokers, b)
	return b
}

func (b *broker) activate(p *Partition) {
	if !p.active {
		p.active = true
		p.activeAt = len(b.active)
		b.active = append(b.active, p)
	}
}

// deactivate removes a partition from active. The last one takes its place.
func (b *broker) deactivate(p *Partition) {
	if !p.active {
		return
	}
	p.active = false
	i, last := p.activeAt, len(b.active)-1
	b.active[i] = b.active[last]
	b.active[i].activeAt = i
	b.active[last] = nil
	b.active = b.active[:last]
}

func (m *Machine) newRequest(pipeline *broker) *Request {
	if n := len(m.free); n > 0 {
		r := m.free[n-1]
		m.free = m.free[:n-1]
		r.pipeline, r.Broker = pipeline, pipeline.id
		return r
	}
	return &Request{pipeline: pipeline, Broker: pipeline.id}
}

// Recycle frees a request for reuse. Call it after the Step that got the request's Replied event.
func (m *Machine) Recycle(r *Request) {
	clear(r.Batches)
	clear(r.Results)
	*r = Request{Batches: r.Batches[:0], Results: r.Results[:0], Owner: r.Owner}
	if len(m.free) < 64 {
		m.free = append(m.free, r)
	}
}
