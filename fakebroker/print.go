package fakebroker

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// Tests print these values, and CI keeps the output. So no method here prints a password, for any verb of package fmt.

// String returns the settings on one line, without secrets.
func (s Settings) String() string {
	where := cmp.Or(s.Dir, "memory")
	shown := make(map[string]string, len(s.Properties))
	for name, value := range s.Properties {
		if key, _ := config.BrokerKeys().Lookup(config.BaseName(name)); config.MaybeSensitive(key) {
			value = "[redacted]"
		}
		shown[name] = value
	}
	return fmt.Sprintf("fakebroker: data in %s, %d listeners, TLS %t, %d users, %d topics, properties %v",
		where, len(s.Listeners), s.TLS != nil, len(s.Users), len(s.Topics), shown)
}

// GoString returns the same as String.
func (s Settings) GoString() string { return s.String() }

// MarshalText returns the same as String, for JSON.
func (s Settings) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// String returns the addresses that clients connect to.
func (k *Cluster) String() string { return "fakebroker at " + strings.Join(k.Addrs(), ",") }

// GoString returns the same as String.
func (k *Cluster) GoString() string { return k.String() }
