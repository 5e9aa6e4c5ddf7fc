package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleSyncGroup responds when the leader's assignment is stored.
func handleSyncGroup(b *Broker, r *request.Request) {
	handleByGroup(b, r, r.Body.(*message.SyncGroupRequest).GroupId)
}
