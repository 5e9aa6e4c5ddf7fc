package sharefetch

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// HandleAcknowledge serves ShareAcknowledge: a member accepts, releases, rejects or renews records that it has
// acquired.
func (s *Manager) HandleAcknowledge(r *request.Request) {
	req := r.Body.(*message.ShareAcknowledgeRequest)
	resp := message.NewShareAcknowledgeResponse()
	if isEmpty(req.GroupId) || isEmpty(req.MemberId) {
		r.RespondErrorText(errcode.InvalidRequest)
		return
	}
	if s.meta.Image().Feature(cluster.ShareFeature) < 1 {
		r.RespondErrorText(errcode.UnsupportedVersion)
		return
	}
	if req.ShareSessionEpoch == firstShareEpoch {
		r.RespondErrorText(errcode.InvalidShareSessionEpoch) // only ShareFetch opens a session
		return
	}
	who := shareMember{*req.GroupId, *req.MemberId}
	x, code := s.next(who, req.ShareSessionEpoch)
	if code != errcode.None {
		r.RespondErrorText(code)
		return
	}
	type place struct{ topic, partition int }
	var all []place
	var acks [][]sharepartition.Acknowledgement // of each place
	for i := range req.Topics {
		t := message.ShareAcknowledgeTopicResponse{TopicId: req.Topics[i].TopicId}
		for j := range req.Topics[i].Partitions {
			if p := &req.Topics[i].Partitions[j]; len(p.AcknowledgementBatches) > 0 {
				all = append(all, place{len(resp.Responses), len(t.Partitions)})
				acks = append(acks, acknowledgementsOf(p.AcknowledgementBatches))
				t.Partitions = append(t.Partitions,
					message.ShareAcknowledgeResponsePartitionData{PartitionIndex: p.PartitionIndex})
			}
		}
		if len(t.Partitions) > 0 {
			resp.Responses = append(resp.Responses, t)
		}
	}
	async.Gather(len(all), func(i int, done func()) {
		t := &resp.Responses[all[i].topic]
		p := &t.Partitions[all[i].partition]
		s.acknowledge(r, who, &sharedPart{sharedKey: sharedKey{t.TopicId, p.PartitionIndex}}, acks[i], req.IsRenewAck, func(code errcode.Code) {
			p.ErrorCode = int16(code)
			if code != errcode.None {
				p.ErrorMessage = new(code.Text())
			}
			if code == errcode.NotLeaderOrFollower {
				p.CurrentLeader.LeaderId, p.CurrentLeader.LeaderEpoch, _ = s.replicas.CurrentLeader(r.Listener,
					s.replicas.TopicByID(t.TopicId), p.PartitionIndex)
			}
			done()
		})
	}, func() {
		resp.AcquisitionLockTimeoutMs = int32(s.shareSettings(who.group).Lock.Milliseconds())
		for i := range resp.Responses {
			for _, p := range resp.Responses[i].Partitions {
				if p.ErrorCode != int16(errcode.NotLeaderOrFollower) {
					continue
				}
				if id, _, node := s.replicas.CurrentLeader(r.Listener, s.replicas.TopicByID(resp.Responses[i].TopicId),
					p.PartitionIndex); node != nil {
					resp.NodeEndpoints = append(resp.NodeEndpoints, message.ShareAcknowledgeResponseNodeEndpoint{NodeId: id,
						Host: r.AdvertisedHost(node.Host), Port: node.Port, Rack: node.Rack})
				}
			}
		}
		if req.ShareSessionEpoch == finalShareEpoch {
			s.finish(x, func() { r.Respond(resp) })
			return
		}
		r.Respond(resp)
	})
}

// isEmpty reports whether a nullable string is null or has no text.
func isEmpty(s *string) bool { return s == nil || *s == "" }

// acknowledgementsOf converts the acknowledgements of a partition.
func acknowledgementsOf[B message.ShareAcknowledgeRequestAcknowledgementBatch |
	message.ShareFetchRequestAcknowledgementBatch](batches []B) []sharepartition.Acknowledgement {
	all := make([]sharepartition.Acknowledgement, len(batches))
	for i, batch := range batches {
		a := message.ShareFetchRequestAcknowledgementBatch(batch) // both have the same fields
		all[i] = sharepartition.Acknowledgement{Span: sharepartition.Span{First: a.FirstOffset, Last: a.LastOffset},
			Kinds: a.AcknowledgeTypes}
	}
	return all
}

// acknowledge applies a member's acknowledgements to a share partition. done runs once, when they are stored or
// rejected.
func (s *Manager) acknowledge(r *request.Request, who shareMember, part *sharedPart, acks []sharepartition.Acknowledgement,
	renew bool, done func(errcode.Code)) {
	l, code := s.find(r, who, part)
	if code == errcode.None {
		code = sharepartition.Check(acks, renew)
	}
	if code != errcode.None {
		done(code)
		return
	}
	var w *sharepartition.Write
	if !l.withState(func(p *sharepartition.Partition) { w, code = p.Acknowledge(time.Now(), who.member, acks) }) {
		done(errcode.InvalidRecordState) // not loaded, so the member has acquired nothing here
		return
	}
	if code != errcode.None {
		done(code)
		return
	}
	l.write(w, done)
}
