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
					d.AuthorizedOperations = request.OperationsIf(req.IncludeAuthorizedOperations,
						request.GroupOperations)
				}
			}
			done()
		})
	}, func() { r.Respond(resp) })
}

// memoryTopologyPlugin is the only supported topology description plugin. The group coordinators implement it.
const memoryTopologyPlugin = "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"

// CheckTopologyPlugin returns an error if the configs name a topology description plugin that this broker lacks.
func CheckTopologyPlugin(c *config.Layers) error {
	const name = "group.streams.topology.description.plugin.class"
	if class := c.String(name); class != "" && class != memoryTopologyPlugin {
		return fmt.Errorf("%s=%s: this broker has only %s", name, class, memoryTopologyPlugin)
	}
	return nil
}

// handleStreamsTopologyDescription stores the topology description that a member was asked to send (KIP-1331).
func handleStreamsTopologyDescription(b *Broker, r *request.Request) {
	if !b.hasStreams() {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.UnsupportedVersion))
		return
	}
	handleByGroup(b, r, r.Body.(*message.StreamsGroupTopologyDescriptionUpdateRequest).GroupId)
}
