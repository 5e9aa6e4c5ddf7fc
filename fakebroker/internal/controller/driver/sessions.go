package driver

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handle passes a request to the controller, and ends a broker's session as soon as its clean shutdown is known. Apache
// Kafka keeps that session, so the broker's next process waits for up to broker.session.timeout.ms.
func (d *Driver) handle(now time.Time, v controller.View, req message.Request) (controller.Result, error) {
	if r, ok := req.(*message.BrokerRegistrationRequest); ok {
		// Only a clean shutdown leaves the epoch in the data directory. The controller may have missed the last
		// heartbeat.
		if b := v.Image.Broker(r.BrokerId); b != nil && b.Epoch == r.PreviousBrokerEpoch && b.IncarnationID != r.IncarnationId {
			d.machine.EndSession(now, b)
		}
	}
	result, err := d.machine.Handle(now, v, req)
	if r, ok := result.Response.(*message.BrokerHeartbeatResponse); ok && r.ShouldShutDown {
		d.machine.EndSession(now, v.Image.Broker(req.(*message.BrokerHeartbeatRequest).BrokerId))
	}
	return result, err
}
