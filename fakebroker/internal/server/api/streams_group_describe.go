package api

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleStreamsGroupDescribe describes streams groups.
func handleStreamsGroupDescribe(b *Broker, r *request.Request) {
	req := r.Body.(*message.StreamsGroupDescribeRequest)
	if !b.hasStreams() {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.UnsupportedVersion))
		return
	}
	resp := message.NewStreamsGroupDescribeResponse()
	resp.Groups = make([]message.StreamsGroupDescribeResponseDescribedGroup, len(req.GroupIds))
	async.Gather(len(req.GroupIds), func(i int, done func()) {
		d := &resp.Groups[i]
		d.SetDefaults()
		d.GroupId = req.GroupIds[i]
		if d.GroupId == "" {
			d.ErrorCode = int16(errcode.InvalidGroupId)
			done()
			return
		}
		b.submitToGroup(r, d.GroupId, group.DescribeStreams{Group: d.GroupId, Graph: req.IncludeTopologyDescription}, func(response any, code errcode.Code) {
			if code != errcode.None {
				d.ErrorCode = int16(code)
			} else {
				*d = response.(message.StreamsGroupDescribeResponseDescribedGroup)
				if d.ErrorCode == 0 {
					d.AuthorizedOperations = request.OperationsIf(req.IncludeAuthorizedOperations, request.GroupOperations)
				}
			}
			done()
		})
	}, func() { r.Respond(resp) })
}

// memoryTopologyPlugin is the one topology description plug-in that this broker has. The group coordinators are it.
const memoryTopologyPlugin = "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"

func CheckTopologyPlugin(c *config.Layers) error {
	const name = "group.streams.topology.description.plugin.class"
	if class := c.String(name); class != "" && class != memoryTopologyPlugin {
		return fmt.Errorf("%s=%s: this broker has only %s", name, class, memoryTopologyPlugin)
	}
	return nil
}

// handleStreamsTopologyDescription takes the description of a topology that a member was asked for (KIP-1331).
func handleStreamsTopologyDescription(b *Broker, r *request.Request) {
	if !b.hasStreams() {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.UnsupportedVersion))
		return
	}
	handleByGroup(b, r, r.Body.(*message.StreamsGroupTopologyDescriptionUpdateRequest).GroupId)
}
