package server

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleShareGroupDescribe describes share groups.
func handleShareGroupDescribe(b *brokerAPI, r *Request) {
	req := r.Body.(*message.ShareGroupDescribeRequest)
	resp := message.NewShareGroupDescribeResponse()
	resp.Groups = make([]message.ShareGroupDescribeResponseDescribedGroup, len(req.GroupIds))
	gather(len(req.GroupIds), func(i int, done func()) {
		d := &resp.Groups[i]
		d.SetDefaults()
		d.GroupId = req.GroupIds[i]
		if d.GroupId == "" {
			d.ErrorCode = int16(errcode.InvalidGroupId)
			done()
			return
		}
		b.askGroup(r, d.GroupId, group.DescribeShare{Group: d.GroupId}, func(response any, code errcode.Code) {
			if code != errcode.None {
				d.ErrorCode = int16(code)
			} else {
				*d = response.(message.ShareGroupDescribeResponseDescribedGroup)
				if d.ErrorCode == 0 {
					d.AuthorizedOperations = operations(req.IncludeAuthorizedOperations, groupOperations)
				}
			}
			done()
		})
	}, func() { r.Respond(resp) })
}
