package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleShareGroupDescribe describes share groups.
func handleShareGroupDescribe(b *Broker, r *request.Request) {
	req := r.Body.(*message.ShareGroupDescribeRequest)
	resp := errresp.ForGroup(req, r.Version, errcode.None).(*message.ShareGroupDescribeResponse)
	describeGroups(b, r, resp, resp.Groups, req.IncludeAuthorizedOperations,
		func(g *message.ShareGroupDescribeResponseDescribedGroup) groupRow {
			return groupRow{g.GroupId, group.DescribeShare{Group: g.GroupId}, &g.ErrorCode, &g.AuthorizedOperations}
		})
}
