package serve

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// site is an HTTP server beside the brokers: the registry, the console, the metrics or the control API. Without
// addresses it is turned off.
type site struct {
	addrs     []string
	listeners []net.Listener
	server    *http.Server // nil before serve
}

// listen binds the ports. Clients that connect early wait until serve is called.
func (s *site) listen() error {
	for _, addr := range s.addrs {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return err
		}
		s.listeners = append(s.listeners, l)
	}
	return nil
}

// listenFor binds the one address of a flag.
func (s *site) listenFor(flag, addr string) error {
	s.addrs = []string{addr}
	if err := s.listen(); err != nil {
		return cli.WithExitCode(cli.ExitConnect, fmt.Errorf("%s: %w", flag, err))
	}
	return nil
}

// serve handles requests until close. It calls ended when a listener stops.
func (s *site) serve(server *http.Server, ended func(error)) {
	s.server = server
	for _, l := range s.listeners {
		go func() { ended(server.Serve(l)) }() // close ends it
	}
}

func (s *site) close() {
	if s.server != nil {
		_ = s.server.Close()
	}
	for _, l := range s.listeners {
		_ = l.Close() // the server has closed it, if it ran
	}
}

// addr returns the first address that is bound. The site must be on.
func (s *site) addr() string { return s.listeners[0].Addr().String() }

// url returns the address for a person. The site must be on.
func (s *site) url() string { return "http://" + localName(s.addr()) }

// reachableURL returns the address for a program, or "" if the site is turned off.
func (s *site) reachableURL() string {
	if s.listeners == nil {
		return ""
	}
	return "http://" + reachable(s.addr())
}

// localName writes an address as people type it on this machine.
func localName(addr string) string {
	if host, port, _ := net.SplitHostPort(addr); host == "127.0.0.1" || net.ParseIP(host).IsUnspecified() {
		return "localhost:" + port
	}
	return addr
}

// newServer returns an HTTP server that logs its own problems as warnings.
func newServer(h http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
}
