package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleWriteTxnMarkers writes the markers that a transaction coordinator, or an operator, asks for. It may stand on the
// goroutine of the connection: appends wait for nothing but the disk.
func handleWriteTxnMarkers(b *Broker, r *request.Request) {
	b.Markers.Write(r.Body.(*message.WriteTxnMarkersRequest), func(resp *message.WriteTxnMarkersResponse) { r.Respond(resp) })
}
