package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// groupFeature enables the consumer protocol of KIP-848. It is on by default.
const groupFeature = "group.version"

// handleConsumerGroupHeartbeat passes the heartbeat of a consumer group member (KIP-848) to its coordinator.
func handleConsumerGroupHeartbeat(b *Broker, r *request.Request) {
	if b.Image().Feature(groupFeature) < 1 {
		r.RespondError(errcode.UnsupportedVersion)
		return
	}
	handleByGroup(b, r)
}
