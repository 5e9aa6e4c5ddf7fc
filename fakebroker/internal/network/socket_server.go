package network

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A SocketServer owns listeners and connections, and passes their frames to one Handler.
type SocketServer struct {
	cfg     Config
	handler Handler
	slots   *slots
	memory  *memory
	stop    chan struct{}
	wg      sync.WaitGroup // acceptors and connections

	mu        sync.Mutex
	listeners []Listener
	conns     map[*Conn]uint64 // the value is the order of arrival
	admitted  uint64
	perIP     map[string]int
	held      atomic.Int64 // refused connections that are not closed yet
	accepting atomic.Int64 // running acceptors
	closing   bool
}

// NewSocketServer returns a SocketServer without listeners.
func NewSocketServer(cfg Config, h Handler) *SocketServer {
	return &SocketServer{
		cfg:     cfg,
		handler: h,
		slots:   newSlots(cfg.IOThreads, cfg.QueuedMaxRequests),
		memory:  &memory{limit: cfg.QueuedMaxBytes},
		stop:    make(chan struct{}),
		conns:   make(map[*Conn]uint64),
		perIP:   make(map[string]int),
	}
}

// Serve accepts connections from l on a new goroutine, which Close ends.
func (s *SocketServer) Serve(l Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		_ = l.Listener.Close()
		return
	}
	s.listeners = append(s.listeners, l)
	s.wg.Add(1)
	s.accepting.Add(1)
	go s.accept(l)
}

// accept is the acceptor of one listener.
func (s *SocketServer) accept(l Listener) {
	defer s.wg.Done()
	defer s.accepting.Add(-1)
	backoff := wait.Backoff{First: 5 * time.Millisecond, Most: time.Second}
	failures := 0
	for {
		nc, err := l.Listener.Accept()
		switch {
		case err == nil:
			failures = 0
			if !s.admitAtRate(l, nc) {
				return
			}
		case errors.Is(err, net.ErrClosed):
			return
		default: // out of file descriptors, or a peer gave up in the backlog: retry
			if errors.Is(err, syscall.EMFILE) {
				err = fmt.Errorf("%w: raise the limit with ulimit -n", err)
			}
			failures++
			pause := backoff.After(failures)
			s.cfg.Logger.Warn("accept failed", "listener", l.Name, "err", err, "retry", pause)
			if !wait.Pause(s.stop, pause) {
				return
			}
		}
	}
}

// admitAtRate admits or refuses a connection as Config.Arrive decides, and then pauses if it must. It returns false if
// the server has closed.
func (s *SocketServer) admitAtRate(l Listener, nc net.Conn) bool {
	if s.cfg.Arrive == nil {
		s.admit(l, nc)
		return true
	}
	pause, refuse := s.cfg.Arrive(l.Name, addressIP(nc.RemoteAddr()), time.Now())
	if refuse > 0 {
		s.hold(nc, refuse)
	} else {
		s.admit(l, nc)
	}
	return pause == 0 || wait.Pause(s.stop, pause)
}

// maxHeld limits the refused connections that are kept open. Further ones are closed at once.
const maxHeld = 1000

// hold closes a refused connection after d, so that its client does not reconnect at once.
func (s *SocketServer) hold(nc net.Conn, d time.Duration) {
	if s.held.Add(1) > maxHeld {
		d = 0
	}
	s.wg.Go(func() { // ends after d, or at Close
		defer s.held.Add(-1)
		wait.Pause(s.stop, d)
		_ = nc.Close()
	})
}

// admit starts a connection's goroutine unless a limit forbids it.
func (s *SocketServer) admit(l Listener, nc net.Conn) {
	ip := addressIP(nc.RemoteAddr())
	s.mu.Lock()
	refused := ""
	switch {
	case s.closing:
		s.mu.Unlock()
		_ = nc.Close()
		return
	case len(s.conns) >= s.cfg.MaxConnections:
		refused = "max.connections reached"
	case ip != "" && s.perIP[ip] >= s.connectionLimit(ip):
		refused = "max.connections.per.ip reached"
	}
	if refused != "" {
		count := len(s.conns)
		s.mu.Unlock()
		_ = nc.Close()
		s.cfg.Logger.Warn("connection refused", "listener", l.Name, "peer", nc.RemoteAddr(), "reason", refused, "connections", count)
		s.noteRefused(l.Name, errors.New(refused))
		return
	}
	c := newConn(s, l, nc, ip)
	s.conns[c] = s.admitted
	s.admitted++
	s.perIP[ip]++
	s.wg.Add(1)
	s.mu.Unlock()
	go c.serve()
}

// forget removes c from the server. It is the last call of c's goroutine.
func (s *SocketServer) forget(c *Conn) {
	s.mu.Lock()
	delete(s.conns, c)
	s.perIP[c.ip]--
	if s.perIP[c.ip] == 0 {
		delete(s.perIP, c.ip)
	}
	s.mu.Unlock()
	s.wg.Done()
}

// Connections returns how many connections are open.
func (s *SocketServer) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Disconnect closes every connection and keeps the listeners. To a client's socket this looks like a broker restart.
func (s *SocketServer) Disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abortAll()
}

// abortAll closes all connections. s.mu must be held.
func (s *SocketServer) abortAll() {
	for _, c := range s.byArrival() {
		c.abort(errClosing)
	}
}

// byArrival returns the connections in a fixed order, so that a seeded test run is repeatable. s.mu must be held.
func (s *SocketServer) byArrival() []*Conn {
	return slices.SortedFunc(maps.Keys(s.conns), func(a, b *Conn) int { return cmp.Compare(s.conns[a], s.conns[b]) })
}

// Close stops accepting, closes every connection and waits for their goroutines. Open exchanges may be completed
// afterwards; their responses are discarded.
func (s *SocketServer) Close() {
	s.Abort()
	s.wg.Wait()
}

// Abort is like Close but does not wait for the goroutines. After it returns, no request is read and no response is
// written.
func (s *SocketServer) Abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return
	}
	s.closing = true
	close(s.stop)
	for _, l := range s.listeners {
		_ = l.Listener.Close()
	}
	s.abortAll()
}

// addressIP returns the key for max.connections.per.ip. It is empty for in-memory peers.
func addressIP(a net.Addr) string {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.IP.String()
	}
	return ""
}

// connectionLimit returns the connection limit for an address. Loopback addresses have none unless one is configured.
func (s *SocketServer) connectionLimit(ip string) int {
	if n, ok := s.cfg.PerIP[ip]; ok {
		return n
	}
	if !s.cfg.CountLoopback && net.ParseIP(ip).IsLoopback() {
		return math.MaxInt
	}
	return s.cfg.MaxConnectionsPerIP
}

func (s *SocketServer) noteRefused(listener string, reason error) {
	if s.cfg.Refused != nil {
		s.cfg.Refused(listener, reason)
	}
}
