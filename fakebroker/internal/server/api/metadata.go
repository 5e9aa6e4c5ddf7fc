package api

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleMetadata describes brokers and topics, with the addresses of the listener that the client uses.
//
//	topics         version 0      from version 1
//	null           all topics     all topics
//	empty          all topics     none
//
// A lookup by id (from version 12) creates nothing, and unknown ids come first in the response. A lookup by name
// creates unknown topics if auto.create.topics.enable and AllowAutoTopicCreation are both set. That response still has
// UNKNOWN_TOPIC_OR_PARTITION, and the client finds the topic when it retries.
func handleMetadata(b *Broker, r *request.Request) {
	req := r.Body.(*message.MetadataRequest)
	if code := request.CheckMetadata(req, r.Version); code != errcode.None {
		r.Respond(failedMetadata(req, r.Version, code))
		return
	}
	img := b.Image()
	view := metadataView{image: img, listener: r.Listener, version: r.Version}
	resp := message.NewMetadataResponse()
	resp.Brokers, resp.ControllerId = view.brokers()
	for i := range resp.Brokers {
		resp.Brokers[i].Host = r.AdvertisedHost(resp.Brokers[i].Host)
	}
	resp.ClusterId = new(b.ClusterID)
	resp.ClusterAuthorizedOperations = request.OperationsIf(req.IncludeClusterAuthorizedOperations && r.Version >= 8 &&
		r.Version <= 10, request.ClusterOperations)
	resp.Topics = make([]message.MetadataResponseTopic, 0, len(req.Topics))

	var missing []string
	switch {
	case req.Topics == nil || (r.Version == 0 && len(req.Topics) == 0):
		resp.Topics = make([]message.MetadataResponseTopic, 0, img.TopicCount())
		for t := range img.Topics() {
			resp.Topics = append(resp.Topics, view.topic(t))
		}
	case slices.ContainsFunc(req.Topics, func(t message.MetadataRequestTopic) bool { return !t.TopicId.IsZero() }):
		resp.Topics = view.byID(resp.Topics, req.Topics)
	default:
		resp.Topics, missing = view.byName(resp.Topics, req.Topics)
	}
	if !req.AllowAutoTopicCreation || !b.Config().Bool("auto.create.topics.enable") {
		missing = nil
	}
	for i := range resp.Topics {
		resp.Topics[i].TopicAuthorizedOperations = request.OperationsIf(req.IncludeTopicAuthorizedOperations,
			request.TopicOperations)
	}
	b.Topics.Create(missing, func() { r.Respond(resp) })
}

func failedMetadata(req *message.MetadataRequest, version int16, code errcode.Code) *message.MetadataResponse {
	resp := message.NewMetadataResponse()
	for _, topic := range req.Topics {
		t := message.MetadataResponseTopic{ErrorCode: int16(code), Name: topic.Name,
			TopicId: topic.TopicId, TopicAuthorizedOperations: errresp.OperationsOmitted}
		if t.Name == nil && version < 12 {
			t.Name = new(string) // these versions cannot encode a null name
		}
		resp.Topics = append(resp.Topics, t)
	}
	if version >= 13 {
		resp.ErrorCode = int16(code)
	}
	return resp
}

// metadataView builds Metadata responses from one image for one listener.
type metadataView struct {
	image    *image.Image
	listener string
	version  int16
}

// brokers lists the live brokers that have the listener. It names the first as the controller: clients send admin
// requests there, and any broker can forward them.
func (v *metadataView) brokers() (all []message.MetadataResponseBroker, controllerID int32) {
	controllerID = -1
	all = []message.MetadataResponseBroker{}
	for _, b := range v.image.Brokers() {
		e, ok := b.Endpoint(v.listener)
		if b.Fenced || !ok {
			continue
		}
		if controllerID < 0 {
			controllerID = b.ID
		}
		all = append(all, message.MetadataResponseBroker{NodeId: b.ID, Host: e.Host, Port: int32(e.Port), Rack: b.Rack})
	}
	return all, controllerID
}

func (v *metadataView) byID(out []message.MetadataResponseTopic,
	requested []message.MetadataRequestTopic) []message.MetadataResponseTopic {
	var known []*image.Topic
	seen := make(map[wire.UUID]bool, len(requested))
	for _, topic := range requested {
		id := topic.TopicId
		if id.IsZero() || seen[id] {
			continue
		}
		seen[id] = true
		if t := v.image.TopicByID(id); t != nil {
			known = append(known, t)
			continue
		}
		out = append(out, message.MetadataResponseTopic{ErrorCode: int16(errcode.UnknownTopicId), TopicId: id})
	}
	for _, t := range known {
		out = append(out, v.topic(t))
	}
	return out
}

// byName appends one result for each distinct name. missing are the valid names of topics that do not exist.
func (v *metadataView) byName(out []message.MetadataResponseTopic,
	requested []message.MetadataRequestTopic) (_ []message.MetadataResponseTopic, missing []string) {
	seen := make(map[string]bool, len(requested))
	var unknown []message.MetadataResponseTopic
	for _, topic := range requested {
		name := request.OrEmpty(topic.Name)
		if seen[name] {
			continue
		}
		seen[name] = true
		if t := v.image.Topic(name); t != nil {
			out = append(out, v.topic(t))
			continue
		}
		code := errcode.UnknownTopicOrPartition
		if controller.ValidateTopicName(name) != "" {
			code = errcode.InvalidTopicException
		} else {
			missing = append(missing, name)
		}
		unknown = append(unknown, message.MetadataResponseTopic{ErrorCode: int16(code), Name: &name,
			IsInternal: image.Internal(name)})
	}
	return append(out, unknown...), missing
}

func (v *metadataView) topic(t *image.Topic) message.MetadataResponseTopic {
	out := message.MetadataResponseTopic{Name: &t.Name, TopicId: t.ID, IsInternal: image.Internal(t.Name)}
	out.Partitions = make([]message.MetadataResponsePartition, 0, len(t.Partitions))
	for _, p := range t.Partitions {
		if p != nil {
			out.Partitions = append(out.Partitions, v.partition(p))
		}
	}
	return out
}

// partition describes one partition. Version 0 has no list of offline replicas, so it omits them from the other lists.
func (v *metadataView) partition(p *image.Partition) message.MetadataResponsePartition {
	out := message.MetadataResponsePartition{PartitionIndex: p.ID, LeaderEpoch: p.LeaderEpoch,
		ReplicaNodes: p.Replicas, IsrNodes: p.ISR, OfflineReplicas: v.offline(p)}
	filtered := false
	if v.version == 0 && len(out.OfflineReplicas) > 0 {
		down := func(id int32) bool { return slices.Contains(out.OfflineReplicas, id) }
		out.ReplicaNodes = slices.DeleteFunc(slices.Clone(p.Replicas), down)
		out.IsrNodes = slices.DeleteFunc(slices.Clone(p.ISR), down)
		filtered = true
	}
	code := v.leader(p)
	out.LeaderId = p.Leader
	switch {
	case code != errcode.None:
		out.LeaderId = image.NoLeader
	case filtered:
		code = errcode.ReplicaNotAvailable
	}
	out.ErrorCode = int16(code)
	return out
}

// leader returns the error code for a partition that has no live leader, or whose leader lacks the listener. Up to
// version 5 both are LEADER_NOT_AVAILABLE.
func (v *metadataView) leader(p *image.Partition) errcode.Code {
	b := v.image.Broker(p.Leader)
	if b == nil || b.Fenced {
		return errcode.LeaderNotAvailable
	}
	if _, ok := b.Endpoint(v.listener); !ok {
		if v.version >= 6 {
			return errcode.ListenerNotFound
		}
		return errcode.LeaderNotAvailable
	}
	return errcode.None
}

func (v *metadataView) offline(p *image.Partition) []int32 {
	offline := []int32{}
	for _, id := range p.Replicas {
		if !v.image.Alive(id) || !v.image.Broker(id).HasOnlineDir(p.Directory(id)) {
			offline = append(offline, id)
			continue
		}
		if _, ok := v.image.Broker(id).Endpoint(v.listener); !ok {
			offline = append(offline, id)
		}
	}
	return offline
}
