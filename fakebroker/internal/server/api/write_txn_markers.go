package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleWriteTxnMarkers writes the markers that a transaction coordinator or an operator sends. The appends wait only
// for the disk, so they run on the connection's goroutine.
func handleWriteTxnMarkers(b *Broker, r *request.Request) {
	b.Markers.Write(r.Body.(*message.WriteTxnMarkersRequest), func(resp *message.WriteTxnMarkersResponse) {
		r.Respond(resp)
	})
}
