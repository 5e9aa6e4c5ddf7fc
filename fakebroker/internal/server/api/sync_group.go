package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleSyncGroup answers when the leader's assignment is in the log.
func handleSyncGroup(b *Broker, r *request.Request) {
	handleByGroup(b, r, r.Body.(*message.SyncGroupRequest).GroupId)
}
