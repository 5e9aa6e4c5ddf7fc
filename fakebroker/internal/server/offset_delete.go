package server

import "github.com/ottla-kafka/ottla/wire/message"

func handleOffsetDelete(b *brokerAPI, r *Request) {
	handleByGroup(b, r, r.Body.(*message.OffsetDeleteRequest).GroupId)
}
