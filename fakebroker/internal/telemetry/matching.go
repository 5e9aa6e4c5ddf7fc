package telemetry

import (
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire"
)

// Who holds the attributes of a client that subscriptions match on.
type Who struct {
	ClientID, Software, Version string
	Address, Port               string
}

// everything is the name that stands for all metrics.
const everything = "*"

// defaultIntervalMs is the push interval of a client that matches no subscription.
const defaultIntervalMs = 300_000

// wanted is the union of the subscriptions that match one client.
type wanted struct {
	id         int32    // the subscription id; a push with another id is rejected
	metrics    []string // prefixes, sorted
	intervalMs int32
}

// wantedOf takes the shortest interval and all metrics of the subscriptions that match.
func wantedOf(all map[string]config.Subscription, id wire.UUID, who *Who) wanted {
	w := wanted{intervalMs: defaultIntervalMs}
	metrics := make(map[string]bool)
	for _, s := range all {
		if !matches(&s, id, who) {
			continue
		}
		w.intervalMs = min(w.intervalMs, s.IntervalMs)
		for _, m := range s.Metrics {
			metrics[m] = true
		}
	}
	if metrics[everything] {
		metrics = map[string]bool{everything: true}
	}
	w.metrics = slices.Sorted(maps.Keys(metrics))
	sum := crc32.Checksum([]byte(strings.Join(w.metrics, ",")+strconv.Itoa(int(w.intervalMs))), crc32.MakeTable(crc32.Castagnoli))
	for part := range slices.Chunk(id[:], 4) {
		sum ^= binary.BigEndian.Uint32(part)
	}
	w.id = int32(sum)
	return w
}

func matches(s *config.Subscription, id wire.UUID, who *Who) bool {
	for selector, expr := range s.Match {
		value := map[string]string{
			"client_instance_id":      id.String(),
			"client_id":               who.ClientID,
			"client_software_name":    who.Software,
			"client_software_version": who.Version,
			"client_source_address":   who.Address,
			"client_source_port":      who.Port,
		}[selector]
		if !expr.MatchString(value) {
			return false
		}
	}
	return true
}
