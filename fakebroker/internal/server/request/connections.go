package request

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
)

// connectionRates measure how fast connections arrive, for max.connection.creation.rate and the quotas of IP addresses.
type connectionRates struct {
	mu     sync.Mutex
	meters quota.Arrivals
}

// AdmitConnection counts a new connection. The listener waits for pause before it accepts the next one. If refuse is
// not 0, the address is over its quota, and the connection is closed after that time without being read.
func (srv *Server) AdmitConnection(listener, ip string, now time.Time) (pause, refuse time.Duration) {
	a, c := &srv.connectionRates, srv.meta.Config()
	a.mu.Lock()
	defer a.mu.Unlock()
	const rate = "max.connection.creation.rate"
	pause = a.meters.Admit("", float64(c.Int(rate)), false, now)
	if own := c.Listener(listener); own.Own(rate) {
		pause = max(pause, a.meters.Admit("listener "+listener, float64(own.Int(rate)), false, now))
	}
	if ip == "" {
		return pause, 0 // an in-memory connection
	}
	img := srv.meta.Image()
	limit, ok := img.Quotas(quota.Entity{IP: quota.Named(ip)})[quota.ConnectionRate]
	if !ok {
		limit, ok = img.Quotas(quota.Entity{IP: quota.Default})[quota.ConnectionRate]
	}
	if ok {
		refuse = a.meters.Admit(ip, limit, true, now)
	}
	return pause, refuse
}

// connectionLimits returns the limits of max.connections.per.ip.overrides. It ignores a dynamic value that fails,
// because only a running broker can take a better one.
func (srv *Server) connectionLimits(ctx context.Context) (map[string]int, error) {
	c := srv.meta.Config()
	limits, err := overrides(ctx, c)
	if _, source := c.Text(config.PerIPOverrides); err != nil && source != config.StaticBrokerSource {
		srv.log.Warn("a dynamic config is ignored", "err", err)
		return overrides(ctx, c.With(nil, nil))
	}
	return limits, err
}

// overrides returns max.connections.per.ip.overrides by address. A host name stands for all its addresses.
func overrides(ctx context.Context, c *config.Layers) (map[string]int, error) {
	limits, err := config.ParseHostLimits(c.String(config.PerIPOverrides))
	if err != nil {
		return nil, err
	}
	all := make(map[string]int)
	for _, limit := range limits {
		host := limit.Host
		addrs := []string{host}
		if net.ParseIP(host) == nil {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			addrs, err = net.DefaultResolver.LookupHost(ctx, host)
			cancel()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", config.PerIPOverrides, err)
			}
		}
		for _, a := range addrs {
			all[net.ParseIP(a).String()] = limit.Connections
		}
	}
	return all, nil
}

// socketConfig maps the broker's network configs. Where Kafka's default is unlimited, the default of network.Config
// applies.
func (srv *Server) socketConfig() network.Config {
	c, f := srv.meta.Config(), network.Defaults()
	f.Logger, f.Arrive = loggers.Named(srv.log, loggers.Network), srv.AdmitConnection
	if srv.opts.Refusals != nil {
		f.Refused = srv.noteClosed
	}
	f.IOThreads = int(c.Int("num.io.threads"))
	f.QueuedMaxRequests = int(c.Int("queued.max.requests"))
	f.RequestMaxBytes = int32(c.Int("socket.request.max.bytes"))
	f.LoginMaxBytes = int32(c.Int("sasl.server.max.receive.size"))
	f.MaxIdle = srv.maxIdle()
	set := c.Static()
	if _, ok := set["socket.send.buffer.bytes"]; ok {
		f.SendBufferBytes = int(c.Int("socket.send.buffer.bytes"))
	}
	if _, ok := set["socket.receive.buffer.bytes"]; ok {
		f.ReceiveBufferBytes = int(c.Int("socket.receive.buffer.bytes"))
	}
	if _, ok := set["queued.max.request.bytes"]; ok && c.Int("queued.max.request.bytes") > 0 {
		f.QueuedMaxBytes = c.Int("queued.max.request.bytes")
	}
	if _, ok := set["max.connections"]; ok {
		f.MaxConnections = int(c.Int("max.connections"))
	}
	if _, ok := set["max.connections.per.ip"]; ok {
		f.CountLoopback = true
		f.MaxConnectionsPerIP = int(c.Int("max.connections.per.ip"))
	}
	return f
}

// maxIdle returns connections.max.idle.ms. As in Kafka, a negative value means that idle connections stay open.
func (srv *Server) maxIdle() time.Duration {
	if idle := srv.meta.Millis("connections.max.idle.ms"); idle >= 0 {
		return idle
	}
	return config.Never
}
