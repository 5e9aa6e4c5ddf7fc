package server

import "github.com/ottla-kafka/ottla/wire/message"

func handleHeartbeat(b *brokerAPI, r *Request) {
	handleByGroup(b, r, r.Body.(*message.HeartbeatRequest).GroupId)
}
