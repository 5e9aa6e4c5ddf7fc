package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Members can send a readable description of their topology: its nodes and their connections (KIP-1331). Apache Kafka
// stores it through a plugin, and ships one that keeps it in memory. If group.streams.topology.description.plugin.class
// is set, this coordinator keeps descriptions in memory and requests missing ones.

// descriptions holds the topology epochs whose description was stored, or failed permanently; -1 for none. stored is
// storedUnknown while a store is in progress.
type descriptions struct{ stored, failed int32 }

const storedUnknown int32 = -2

// A description is the topology description for one topology epoch.
type description struct {
	epoch int32
	graph *message.StreamsGroupDescribeResponseTopologyDescription
}

// descriptionRequest limits how often a description is requested, so that only one member sends it at a time.
type descriptionRequest struct {
	epoch int32
	again time.Time // earliest time of the next request
	count int       // requests so far
}

// The time that a member has to send the description. It doubles with each request.
const (
	firstDescriptionWait = 30 * time.Second
	maxDescriptionWait   = time.Hour
)

func (s *settings) keepsDescriptions() bool {
	return s.config.String("group.streams.topology.description.plugin.class") != ""
}

// wantsDescription reports whether this member should send the topology description, and if so starts the backoff.
func (b *streamsHeartbeatCall) wantsDescription(now time.Time) bool {
	d := b.s.described
	soft := &b.s.soft
	epoch := b.topology.epoch
	known := d.stored == epoch && soft.description != nil && soft.description.epoch == epoch
	supported := b.r.Version >= 1 && b.m.set.keepsDescriptions()
	settled := known || d.failed == epoch
	if !supported || settled || b.updated.topologyEpoch < epoch {
		return false
	}
	a := &soft.requested
	if a.epoch != epoch {
		*a = descriptionRequest{epoch: epoch}
	}
	if now.Before(a.again) {
		return false
	}
	a.count++
	a.again = now.Add(wait.Backoff{First: firstDescriptionWait, Most: maxDescriptionWait}.After(a.count))
	return true
}

// describeTopology handles StreamsGroupTopologyDescriptionUpdate.
func (m *Machine) describeTopology(r coordinator.Request, req *message.StreamsGroupTopologyDescriptionUpdateRequest, out *coordinator.Result) {
	resp := message.NewStreamsGroupTopologyDescriptionUpdateResponse()
	if bad := m.storeDescription(req, out); bad != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(bad.code), &bad.text
	}
	out.Reply(r.Ticket, resp)
}

func (m *Machine) storeDescription(req *message.StreamsGroupTopologyDescriptionUpdateRequest, out *coordinator.Result) *refusal {
	switch {
	case !m.set.keepsDescriptions():
		return refuse(errcode.UnsupportedVersion, "The broker has no streams group topology description plugin configured.")
	case blank(&req.MemberId):
		return invalid("MemberId can't be empty.")
	case blank(&req.GroupId):
		return invalid("GroupId can't be empty.")
	}
	s, bad := findGroup[*streamsGroup](m, req.GroupId, streamsType)
	if bad != nil {
		return bad
	}
	if _, bad := s.find(req.MemberId, nil); bad != nil {
		return bad
	}
	if s.topology == nil || req.TopologyEpoch != s.topology.epoch {
		return invalid("Topology epoch %d does not match the group's current topology epoch.", req.TopologyEpoch)
	}
	graph, bad := copyGraph(&req.TopologyDescription)
	if bad != nil {
		return bad
	}
	d := s.described
	if d.stored != storedUnknown { // Apache Kafka writes this first, because its plugin may fail
		d.stored = storedUnknown
		recordStreams(req.GroupId, s.epoch, s.hash, s.validated, s.configs, d, out)
	}
	d.stored = req.TopologyEpoch
	recordStreams(req.GroupId, s.epoch, s.hash, s.validated, s.configs, d, out)
	out.Written = append(out.Written, func(time.Time, *coordinator.Result) {
		s.soft.description = &description{d.stored, graph}
		s.soft.requested = descriptionRequest{}
	})
	return nil
}

// copyGraph converts a description for StreamsGroupDescribe. It copies, because the request belongs to the connection.
func copyGraph(
	t *message.StreamsGroupTopologyDescriptionUpdateRequestTopologyDescription,
) (*message.StreamsGroupDescribeResponseTopologyDescription, *refusal) {
	graph := &message.StreamsGroupDescribeResponseTopologyDescription{}
	for i := range t.Subtopologies {
		s := message.StreamsGroupDescribeResponseTopologyDescriptionSubtopology{SubtopologyId: t.Subtopologies[i].SubtopologyId}
		for j := range t.Subtopologies[i].Nodes {
			n, bad := copyNode(&t.Subtopologies[i].Nodes[j])
			if bad != nil {
				return nil, bad
			}
			s.Nodes = append(s.Nodes, n)
		}
		graph.Subtopologies = append(graph.Subtopologies, s)
	}
	for i := range t.GlobalStores {
		source, bad := copyNode(&t.GlobalStores[i].Source)
		if bad != nil {
			return nil, bad
		}
		processor, bad := copyNode(&t.GlobalStores[i].Processor)
		if bad != nil {
			return nil, bad
		}
		if source.NodeType != sourceNode || processor.NodeType != processorNode {
			return nil, invalid("Global store must be composed of a source and a processor node.")
		}
		graph.GlobalStores = append(graph.GlobalStores,
			message.StreamsGroupDescribeResponseTopologyDescriptionGlobalStore{Source: source, Processor: processor})
	}
	return graph, nil
}

// Types of nodes.
const (
	sourceNode    int8 = 1
	processorNode int8 = 2
	sinkNode      int8 = 3
)

// copyNode copies the fields that apply to the node's type.
func copyNode(
	n *message.StreamsGroupTopologyDescriptionUpdateRequestTopologyDescriptionNode,
) (c message.StreamsGroupDescribeResponseTopologyDescriptionNode, bad *refusal) {
	c.Name = n.Name
	c.NodeType = n.NodeType
	c.Successors = slices.Clone(n.Successors)
	switch n.NodeType {
	case sourceNode:
		c.SourceTopics = slices.Clone(n.SourceTopics)
	case processorNode:
		c.Stores = slices.Clone(n.Stores)
	case sinkNode:
		c.SinkTopic = copyOf(n.SinkTopic)
	default:
		return c, invalid("Unknown topology node type: %d", n.NodeType)
	}
	return c, nil
}
