package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// groupFeature switches the consumer protocol on for the cluster; it is by default.
const groupFeature = "group.version"

// handleConsumerGroupHeartbeat is the one request of the members of consumer groups (KIP-848).
func handleConsumerGroupHeartbeat(b *Broker, r *request.Request) {
	if b.Image().Feature(groupFeature) < 1 {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.UnsupportedVersion))
		return
	}
	handleByGroup(b, r, r.Body.(*message.ConsumerGroupHeartbeatRequest).GroupId)
}
