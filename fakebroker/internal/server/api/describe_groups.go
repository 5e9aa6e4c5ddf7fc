package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeGroups describes classic groups.
func handleDescribeGroups(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeGroupsRequest)
	resp := message.NewDescribeGroupsResponse()
	resp.Groups = make([]message.DescribeGroupsResponseDescribedGroup, len(req.Groups))
	async.Gather(len(req.Groups), func(i int, done func()) {
		d := &resp.Groups[i]
		d.SetDefaults()
		d.GroupId = req.Groups[i]
		b.submitToGroup(r, d.GroupId, group.Describe{Group: d.GroupId}, func(response any, code errcode.Code) {
			if code != errcode.None {
				d.ErrorCode = int16(code)
			} else {
				*d = response.(message.DescribeGroupsResponseDescribedGroup)
				if d.ErrorCode == 0 {
					d.AuthorizedOperations = request.OperationsIf(req.IncludeAuthorizedOperations,
						request.GroupOperations)
				}
			}
			done()
		})
	}, func() { r.Respond(resp) })
}
