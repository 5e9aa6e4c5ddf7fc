package compose

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// Redpanda takes the values of --kafka-addr and --advertise-kafka-addr, which may be empty. Their listeners have no security.
func (s *Setup) Redpanda(addrs, advertisedAddrs string) {
	for _, flag := range []struct{ name, key, value string }{{"--advertise-kafka-addr", advertised, advertisedAddrs}, {"--kafka-addr", listeners, addrs}} {
		if flag.value == "" {
			continue
		}
		var all, protocols []string
		for _, text := range config.SplitList(flag.value) {
			name, addr := named(text)
			all, protocols = append(all, name+"://"+addr), append(protocols, name+":PLAINTEXT")
		}
		s.Properties[flag.key], s.From[flag.key] = strings.Join(all, ","), flag.name
		s.Properties["listener.security.protocol.map"] = strings.Join(protocols, ",")
	}
}

// named splits [NAME://]HOST:PORT.
func named(text string) (name, addr string) {
	if name, addr, ok := strings.Cut(text, "://"); ok {
		return strings.ToUpper(name), addr
	}
	return "PLAINTEXT", text
}
