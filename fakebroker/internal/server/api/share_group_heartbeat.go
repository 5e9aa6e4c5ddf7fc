package api

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleShareGroupHeartbeat serves the heartbeat of a share group member (KIP-932). It initializes the state of the
// group's new partitions before it responds, so that the next heartbeat can assign them.
func handleShareGroupHeartbeat(b *Broker, r *request.Request) {
	if b.Image().Feature(cluster.ShareFeature) < 1 {
		r.RespondError(errcode.UnsupportedVersion)
		return
	}
	b.submitToGroup(r, r.Body.(*message.ShareGroupHeartbeatRequest).GroupId, r.Body, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.RespondError(code)
			return
		}
		result := response.(group.ShareHeartbeatResult)
		b.applyShareOrder(result.Order, func([]errcode.Code) { r.Respond(result.Response) })
	})
}

// applyShareOrder initializes and deletes share state as a group coordinator has ordered, and reports the result to it.
// then gets one code for each partition, first of Make and then of Delete. A nil order calls then at once.
func (b *Broker) applyShareOrder(order *group.ShareOrder, then func([]errcode.Code)) {
	if order == nil {
		then(nil)
		return
	}
	partitions := slices.Concat(order.Make, order.Delete)
	codes := make([]errcode.Code, len(partitions))
	async.Gather(len(codes), func(i int, done func()) {
		p := partitions[i]
		key := share.Key{Group: order.Group, Topic: p.Topic, Partition: p.Partition}
		var body any = share.Delete{Key: key}
		if i < len(order.Make) {
			body = share.Initialize{Key: key, StateEpoch: order.Epoch, Start: p.Start}
		}
		b.Shares.Submit(key, body, func(result any, code errcode.Code) {
			if o, ok := result.(share.Outcome); ok {
				code = o.Code
			}
			codes[i] = code
			done()
		})
	}, func() {
		report := group.ShareDone{Group: order.Group}
		for i, code := range codes {
			switch {
			case code != errcode.None:
				report.Failed = true
				b.Logger.Warn("state of a share group was not made or deleted; the next heartbeat tries again", "group",
					order.Group, "code", code.Name())
			case i < len(order.Make):
				report.Made = append(report.Made, partitions[i])
			default:
				report.Deleted = append(report.Deleted, partitions[i])
			}
		}
		b.Groups.Submit(order.Group, report, func(any, errcode.Code) { then(codes) })
	})
}
