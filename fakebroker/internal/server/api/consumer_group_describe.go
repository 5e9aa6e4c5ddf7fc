package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleConsumerGroupDescribe describes consumer groups.
func handleConsumerGroupDescribe(b *Broker, r *request.Request) {
	req := r.Body.(*message.ConsumerGroupDescribeRequest)
	resp := errresp.ForGroup(req, r.Version, errcode.None).(*message.ConsumerGroupDescribeResponse)
	describeGroups(b, r, resp, resp.Groups, req.IncludeAuthorizedOperations,
		func(g *message.ConsumerGroupDescribeResponseDescribedGroup) groupRow {
			return groupRow{g.GroupId, group.DescribeConsumer{Group: g.GroupId}, &g.ErrorCode, &g.AuthorizedOperations}
		})
}
