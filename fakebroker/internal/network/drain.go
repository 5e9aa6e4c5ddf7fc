package network

import "time"

// Drain closes the TCP listeners, and gives each connection until it is young no more to get its first response after ApiVersions. Some
// clients take an earlier end for wrong security settings, and give up. Close is still to be called.
func (f *Front) Drain(young time.Duration) {
	f.mu.Lock()
	tcp := false
	for _, l := range f.listeners {
		tcp = tcp || l.Listener.Addr().Network() == "tcp"
	}
	if !tcp || f.closing {
		f.mu.Unlock()
		return
	}
	for _, l := range f.listeners {
		_ = l.Listener.Close()
	}
	f.mu.Unlock()
	for end := time.Now().Add(young); time.Now().Before(end) && f.hasNewcomers(young); {
		time.Sleep(time.Millisecond)
	}
}

func (f *Front) hasNewcomers(young time.Duration) bool {
	if f.accepting.Load() > 0 { // one may be on its way from Accept
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for c := range f.conns {
		if c.ip != "" && !c.served.Load() && time.Since(c.Opened) < young {
			return true
		}
	}
	return false
}
