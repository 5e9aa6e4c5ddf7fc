package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeGroups describes classic groups.
func handleDescribeGroups(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeGroupsRequest)
	resp := errresp.ForGroup(req, r.Version, errcode.None).(*message.DescribeGroupsResponse)
	describeGroups(b, r, resp, resp.Groups, req.IncludeAuthorizedOperations,
		func(g *message.DescribeGroupsResponseDescribedGroup) groupRow {
			return groupRow{g.GroupId, group.Describe{Group: g.GroupId}, &g.ErrorCode, &g.AuthorizedOperations}
		})
}

// A groupRow is what the four APIs that describe groups have in common for each group.
type groupRow struct {
	id         string
	question   any // for the coordinator, which responds with the whole row
	code       *int16
	operations *int32
}

// describeGroups fills in rows, which have only their group ids so far, and then sends resp, which they are a part of.
func describeGroups[G any](b *Broker, r *request.Request, resp message.Response, rows []G, withOperations bool,
	rowOf func(*G) groupRow) {
	async.Gather(len(rows), func(i int, done func()) {
		row := rowOf(&rows[i])
		if row.id == "" && r.Key != wire.KeyDescribeGroups { // only a classic group may have an empty id
			*row.code = int16(errcode.InvalidGroupId)
			done()
			return
		}
		b.submitToGroup(r, row.id, row.question, func(response any, code errcode.Code) {
			*row.code = int16(code)
			if code == errcode.None {
				rows[i] = response.(G)
			}
			if *row.code == 0 {
				*row.operations = request.OperationsIf(withOperations, request.GroupOperations)
			}
			done()
		})
	}, func() { r.Respond(resp) })
}
