package network

import "time"

// Drain closes the TCP listeners and waits until each new connection has had its first response after ApiVersions. A
// connection is new until it reaches the age young. Some clients treat an earlier close as wrong security settings and
// give up. The caller must still call Close.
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
	for end := time.Now().Add(young); time.Now().Before(end) && f.hasNewConns(young); {
		time.Sleep(time.Millisecond)
	}
}

func (f *Front) hasNewConns(young time.Duration) bool {
	if f.accepting.Load() > 0 { // an acceptor may be about to add a connection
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
