package network

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A SocketServer owns listeners and connections, and passes their frames to one Handler.
type Front struct {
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
func NewFront(cfg Config, h Handler) *Front {
	return &Front{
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
func (f *Front) Serve(l Listener) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closing {
		_ = l.Listener.Close()
		return
	}
	f.listeners = append(f.listeners, l)
	f.wg.Add(1)
	f.accepting.Add(1)
	go f.accept(l)
}

// accept is the acceptor of one listener.
func (f *Front) accept(l Listener) {
	defer f.wg.Done()
	defer f.accepting.Add(-1)
	pause := 5 * time.Millisecond
	for {
		nc, err := l.Listener.Accept()
		switch {
		case err == nil:
			pause = 5 * time.Millisecond
			if !f.admitAtRate(l, nc) {
				return
			}
		case errors.Is(err, net.ErrClosed):
			return
		default: // out of file descriptors, or a peer gave up in the backlog: retry
			if errors.Is(err, syscall.EMFILE) {
				err = fmt.Errorf("%w: raise the limit with ulimit -n", err)
			}
			f.cfg.Logger.Warn("accept failed", "listener", l.Name, "err", err, "retry", pause)
			select {
			case <-time.After(pause):
				pause = min(2*pause, time.Second)
			case <-f.stop:
				return
			}
		}
	}
}

// admitAtRate admits or refuses a connection as Config.Arrive decides, and then pauses if it must. It returns false if
// the server has closed.
func (f *Front) admitAtRate(l Listener, nc net.Conn) bool {
	if f.cfg.Arrive == nil {
		f.admit(l, nc)
		return true
	}
	pause, refuse := f.cfg.Arrive(l.Name, addressIP(nc.RemoteAddr()), time.Now())
	if refuse > 0 {
		f.hold(nc, refuse)
	} else {
		f.admit(l, nc)
	}
	if pause == 0 {
		return true
	}
	select {
	case <-time.After(pause):
		return true
	case <-f.stop:
		return false
	}
}

// maxHeld limits the refused connections that are kept open. Further ones are closed at once.
const maxHeld = 1000

// hold closes a refused connection after d, so that its client does not reconnect at once.
func (f *Front) hold(nc net.Conn, d time.Duration) {
	if f.held.Add(1) > maxHeld {
		d = 0
	}
	f.wg.Go(func() { // ends after d, or at Close
		defer f.held.Add(-1)
		select {
		case <-time.After(d):
		case <-f.stop:
		}
		_ = nc.Close()
	})
}

// admit starts a connection's goroutine unless a limit forbids it.
func (f *Front) admit(l Listener, nc net.Conn) {
	ip := addressIP(nc.RemoteAddr())
	f.mu.Lock()
	refused := ""
	switch {
	case f.closing:
		f.mu.Unlock()
		_ = nc.Close()
		return
	case len(f.conns) >= f.cfg.MaxConnections:
		refused = "max.connections reached"
	case ip != "" && f.perIP[ip] >= f.connectionLimit(ip):
		refused = "max.connections.per.ip reached"
	}
	if refused != "" {
		count := len(f.conns)
		f.mu.Unlock()
		_ = nc.Close()
		f.cfg.Logger.Warn("connection refused", "listener", l.Name, "peer", nc.RemoteAddr(), "reason", refused, "connections", count)
		return
	}
	c := newConn(f, l, nc, ip)
	f.conns[c] = f.admitted
	f.admitted++
	f.perIP[ip]++
	f.wg.Add(1)
	f.mu.Unlock()
	go c.serve()
}

// forget removes c from the server. It is the last call of c's goroutine.
func (f *Front) forget(c *Conn) {
	f.mu.Lock()
	delete(f.conns, c)
	if f.perIP[c.ip]--; f.perIP[c.ip] == 0 {
		delete(f.perIP, c.ip)
	}
	f.mu.Unlock()
	f.wg.Done()
}

// Connections returns how many connections are open.
func (f *Front) Connections() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.conns)
}

// Disconnect closes every connection and keeps the listeners. To a client's socket this looks like a broker restart.
func (f *Front) Disconnect() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.abortAll()
}

// abortAll closes the connections in order of arrival, so that a seeded test run is repeatable. f.mu must be held.
func (f *Front) abortAll() {
	all := slices.Collect(maps.Keys(f.conns))
	slices.SortFunc(all, func(a, b *Conn) int { return cmp.Compare(f.conns[a], f.conns[b]) })
	for _, c := range all {
		c.abort(errClosing)
	}
}

// Close stops accepting, closes every connection and waits for their goroutines. Open exchanges may be completed
// afterwards; their responses are discarded.
func (f *Front) Close() {
	f.Cut()
	f.wg.Wait()
}

// Abort is like Close but does not wait for the goroutines. After it returns, no request is read and no response is
// written.
func (f *Front) Cut() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closing {
		return
	}
	f.closing = true
	close(f.stop)
	for _, l := range f.listeners {
		_ = l.Listener.Close()
	}
	f.abortAll()
}

// addressIP returns the key for max.connections.per.ip. It is empty for in-memory peers.
func addressIP(a net.Addr) string {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.IP.String()
	}
	return ""
}

// connectionLimit returns the connection limit for an address. Loopback addresses have none unless one is configured.
func (f *Front) connectionLimit(ip string) int {
	if n, ok := f.cfg.PerIP[ip]; ok {
		return n
	}
	if !f.cfg.CountLoopback && net.ParseIP(ip).IsLoopback() {
		return math.MaxInt
	}
	return f.cfg.MaxConnectionsPerIP
}

func (f *Front) logger() *slog.Logger { return f.cfg.Logger }
