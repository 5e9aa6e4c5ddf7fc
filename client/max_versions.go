package client

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A cluster offers a newer protocol only together with the versions that it needs. With a limit below one of them, the
// client must use the older protocol.
var (
	// transactionsV2 is what level 2 of transaction.version needs (KIP-890).
	transactionsV2 = map[wire.Key]int16{wire.KeyProduce: 12, wire.KeyEndTxn: 5, wire.KeyTxnOffsetCommit: 5}
	// consumerProtocol is what the group protocol of KIP-848 needs.
	consumerProtocol = map[wire.Key]int16{wire.KeyMetadata: 12, wire.KeyOffsetCommit: 9, wire.KeyOffsetFetch: 9}
)

func allows(limits, needs map[wire.Key]int16) bool {
	for key, version := range needs {
		if limit, ok := limits[key]; ok && limit < version {
			return false
		}
	}
	return true
}

// limitFeature returns the highest level of a feature that the limits of MaxVersion leave usable.
func limitFeature(name string, level int16, limits map[wire.Key]int16) int16 {
	if len(limits) > 0 && name == "transaction.version" && !allows(limits, transactionsV2) {
		return min(level, 1)
	}
	return level
}

// limitVersions returns a broker's versions without those above the limits of MaxVersion.
func limitVersions(claimed *machine.Versions, limits map[wire.Key]int16) *machine.Versions {
	if len(limits) == 0 {
		return claimed
	}
	ranges := make([]message.ApiVersion, 0, wire.Keys)
	for key := range wire.Key(wire.Keys) {
		least, most := claimed.Range(key)
		if limit, ok := limits[key]; ok {
			most = min(most, limit)
		}
		if key == wire.KeyConsumerGroupHeartbeat && !allows(limits, consumerProtocol) {
			most = -1
		}
		ranges = append(ranges, message.ApiVersion{ApiKey: int16(key), MinVersion: least, MaxVersion: most})
	}
	return machine.NewVersions(ranges)
}

func (c *Config) validateMaxVersions(bad complaint) {
	for _, key := range slices.Sorted(maps.Keys(c.MaxVersions)) {
		limit := c.MaxVersions[key]
		least, _, known := wire.Versions(key)
		value := fmt.Sprintf("%v %d", key, limit)
		essential := key == wire.KeyApiVersions || key == wire.KeyMetadata
		switch {
		case !known:
			bad("Config.MaxVersions", value, "names no request that this client knows")
		case key == wire.KeySaslHandshake || key == wire.KeySaslAuthenticate:
			bad("Config.MaxVersions", value, "the requests of a login cannot be limited")
		case limit == -1 && essential:
			bad("Config.MaxVersions", value, "no client works without this request")
		case limit != -1 && limit < least:
			bad("Config.MaxVersions", value, "must be at least %d, the earliest version that this client knows, or -1",
				least)
		}
	}
}
