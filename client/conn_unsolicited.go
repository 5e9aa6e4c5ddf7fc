package client

// unsolicited recognizes responses to requests that should get none. Azure Event Hubs responds to Produce with acks=0.
type unsolicited struct {
	possible bool  // a request without a response was sent, and no later one has got its response
	last     int32 // correlation id of the newest such request
}

// sent notes a request that should get no response.
func (u *unsolicited) sent(corr int32) { u.possible, u.last = true, corr }

// discards reports whether a response belongs to such a request. Responses come in order, so its correlation id
// precedes that of the oldest request in flight, if there is one (waits).
func (u *unsolicited) discards(corr, oldest int32, waits bool) bool {
	if u.possible && sentBefore(u.last, corr) {
		u.possible = false
	}
	return u.possible && (!waits || sentBefore(corr, oldest))
}

// sentBefore compares correlation ids, which wrap at 31 bits.
func sentBefore(a, b int32) bool { return a != b && (b-a)&0x7fffffff < 1<<30 }
