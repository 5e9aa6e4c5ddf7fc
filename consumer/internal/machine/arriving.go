package machine

// measured notes a broker's window. While a response arrives, it abandons that if the link has become much too thin for
// it. The window at least halves from one abandoned fetch to the next, so a batch that is larger than it still arrives.
func (f *Fetcher) measured(ev Measured, eff *Effects) {
	b := f.broker(ev.Broker)
	b.link.window = ev.Window
	if ev.Missing == 0 || !b.inFlight {
		return
	}
	b.arriving = true
	canShrink := f.cfg.FitMaxBytes || f.cfg.FitPartitionBytes
	fit := b.link.fit()
	b.abandoned = canShrink && fit < b.expected/2 && fit < ev.Missing/2
	eff.Abandon = b.abandoned
}

// receiving reports whether a slow response is arriving from the partition's broker. Until it is there, an earlier
// failure may well be over.
func (f *Fetcher) receiving(p *partition) bool {
	b := f.brokerOf(p)
	return b != nil && b.arriving
}

// brokerOf returns the broker whose response the partition waits for, or nil.
func (f *Fetcher) brokerOf(p *partition) *broker {
	id := p.leader
	if p.state == fetching {
		id = p.lastFetch
	}
	i, known := f.findBroker(id)
	if !known {
		return nil
	}
	return f.brokers[i]
}
