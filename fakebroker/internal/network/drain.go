package network

import "time"

// Drain closes the TCP listeners and waits until each new connection has had its first response after ApiVersions. A
// connection is new until it reaches the age young. Some clients treat an earlier close as wrong security settings and
// give up. The caller must still call Close.
func (s *SocketServer) Drain(young time.Duration) {
	s.mu.Lock()
	tcp := false
	for _, l := range s.listeners {
		tcp = tcp || l.Listener.Addr().Network() == "tcp"
	}
	if !tcp || s.closing {
		s.mu.Unlock()
		return
	}
	for _, l := range s.listeners {
		_ = l.Listener.Close()
	}
	s.mu.Unlock()
	for end := time.Now().Add(young); time.Now().Before(end) && s.hasNewConns(young); {
		time.Sleep(time.Millisecond)
	}
}

func (s *SocketServer) hasNewConns(young time.Duration) bool {
	if s.accepting.Load() > 0 { // an acceptor may be about to add a connection
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.ip != "" && !c.served.Load() && time.Since(c.Opened) < young {
			return true
		}
	}
	return false
}
