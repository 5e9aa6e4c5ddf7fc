package serve

import (
	"log/slog"
	"net"
	"net/http"
	"time"
)

// site is an HTTP server of 'ottla dev': the registry or the console. Without addresses it is turned off.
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

// serve handles requests until close. It calls ended when a listener stops.
func (s *site) serve(part, metrics http.Handler, log *slog.Logger, ended func(error)) {
	mux := http.NewServeMux()
	mux.Handle("/", part)
	mux.Handle("GET /metrics", metrics)
	s.server = newServer(mux, log)
	for _, l := range s.listeners {
		go func() { ended(s.server.Serve(l)) }() // close ends it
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

func (s *site) url() string { return "http://" + localName(s.listeners[0].Addr().String()) }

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
