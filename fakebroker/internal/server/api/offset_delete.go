package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

func handleOffsetDelete(b *Broker, r *request.Request) {
	handleByGroup(b, r, r.Body.(*message.OffsetDeleteRequest).GroupId)
}
