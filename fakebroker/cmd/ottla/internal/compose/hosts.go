package compose

import (
	"context"
	"net"
	"slices"
	"time"
)

// Where is the place of a host, seen from this machine.
type Where int

// The values are ordered from far to near.
const (
	Unknown   Where = iota // the name does not resolve
	Elsewhere              // another machine
	Here                   // an address of this machine, or all of them
	Loopback
)

// lookupLimit bounds a DNS lookup. A machine without a network must not wait for its name server.
const lookupLimit = time.Second

// Locator returns a function that looks each host up once.
func Locator(ctx context.Context) func(host string) Where {
	known := map[string]Where{"": Here, "localhost": Loopback}
	return func(host string) Where {
		if _, ok := known[host]; !ok {
			known[host] = locate(ctx, host)
		}
		return known[host]
	}
}

func locate(ctx context.Context, host string) Where {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	ips, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	switch {
	case err != nil:
		return Unknown
	case slices.ContainsFunc(ips, net.IP.IsLoopback):
		return Loopback
	case slices.ContainsFunc(ips, net.IP.IsUnspecified):
		return Here
	}
	own, _ := net.InterfaceAddrs() // without them, no host counts as this machine
	for _, addr := range own {
		if n, ok := addr.(*net.IPNet); ok && slices.ContainsFunc(ips, n.IP.Equal) {
			return Here
		}
	}
	return Elsewhere
}
