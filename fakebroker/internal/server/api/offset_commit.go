package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleOffsetCommit responds when the offsets are committed to __consumer_offsets.
func handleOffsetCommit(b *Broker, r *request.Request) {
	handleByGroup(b, r, r.Body.(*message.OffsetCommitRequest).GroupId)
}
