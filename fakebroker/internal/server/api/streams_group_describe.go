package api

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleStreamsGroupDescribe describes streams groups.
func handleStreamsGroupDescribe(b *Broker, r *request.Request) {
	req := r.Body.(*message.StreamsGroupDescribeRequest)
	if !b.hasStreams() {
		r.RespondError(errcode.UnsupportedVersion)
		return
	}
	resp := errresp.ForGroup(req, r.Version, errcode.None).(*message.StreamsGroupDescribeResponse)
	describeGroups(b, r, resp, resp.Groups, req.IncludeAuthorizedOperations,
		func(g *message.StreamsGroupDescribeResponseDescribedGroup) groupRow {
			question := group.DescribeStreams{Group: g.GroupId, Graph: req.IncludeTopologyDescription}
			return groupRow{g.GroupId, question, &g.ErrorCode, &g.AuthorizedOperations}
		})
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
		r.RespondError(errcode.UnsupportedVersion)
		return
	}
	handleByGroup(b, r)
}
