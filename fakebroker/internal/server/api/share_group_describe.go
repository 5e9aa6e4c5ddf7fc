package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleShareGroupDescribe describes share groups.
func handleShareGroupDescribe(b *Broker, r *request.Request) {
	req := r.Body.(*message.ShareGroupDescribeRequest)
	resp := message.NewShareGroupDescribeResponse()
	resp.Groups = make([]message.ShareGroupDescribeResponseDescribedGroup, len(req.GroupIds))
	async.Gather(len(req.GroupIds), func(i int, done func()) {
		d := &resp.Groups[i]
		d.SetDefaults()
		d.GroupId = req.GroupIds[i]
		if d.GroupId == "" {
			d.ErrorCode = int16(errcode.InvalidGroupId)
			done()
			return
		}
		b.submitToGroup(r, d.GroupId, group.DescribeShare{Group: d.GroupId}, func(response any, code errcode.Code) {
			if code != errcode.None {
				d.ErrorCode = int16(code)
			} else {
				*d = response.(message.ShareGroupDescribeResponseDescribedGroup)
				if d.ErrorCode == 0 {
					d.AuthorizedOperations = request.OperationsIf(req.IncludeAuthorizedOperations,
						request.GroupOperations)
				}
			}
			done()
		})
	}, func() { r.Respond(resp) })
}
