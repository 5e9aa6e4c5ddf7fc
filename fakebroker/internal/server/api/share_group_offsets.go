package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeShareGroupOffsets returns the start offset and the lag of share partitions. Unknown values are -1
// without an error, as in Kafka. Kafka takes half a minute for partitions that do not exist; this broker does not wait.
func handleDescribeShareGroupOffsets(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeShareGroupOffsetsRequest)
	resp := message.NewDescribeShareGroupOffsetsResponse()
	resp.Groups = make([]message.DescribeShareGroupOffsetsResponseGroup, len(req.Groups))
	async.Gather(len(req.Groups), func(i int, done func()) {
		g := &resp.Groups[i]
		g.GroupId = req.Groups[i].GroupId
		if req.Groups[i].Topics != nil {
			for _, t := range req.Groups[i].Topics {
				g.Topics = append(g.Topics, b.unknownShareOffsets(t.TopicName, t.Partitions))
			}
			b.describeShareOffsets(g, done)
			return
		}
		b.submitToGroup(r, g.GroupId, group.SharedTopics{Group: g.GroupId}, func(response any, code errcode.Code) {
			if code != errcode.None {
				g.ErrorCode, g.ErrorMessage = int16(code), new(code.Text())
				done()
				return
			}
			all := response.(map[wire.UUID][]int32)
			for _, id := range slices.SortedFunc(maps.Keys(all), wire.UUID.Compare) {
				if t := b.Image().TopicByID(id); t != nil {
					g.Topics = append(g.Topics, b.unknownShareOffsets(t.Name, all[id]))
				}
			}
			b.describeShareOffsets(g, done)
		})
	}, func() { r.Respond(resp) })
}

// unknownShareOffsets returns a topic's result with offset and lag -1 for each partition.
func (b *Broker) unknownShareOffsets(name string, partitions []int32) message.DescribeShareGroupOffsetsResponseTopic {
	t := message.DescribeShareGroupOffsetsResponseTopic{TopicName: name}
	if known := b.Image().Topic(name); known != nil {
		t.TopicId = known.ID
	}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, message.DescribeShareGroupOffsetsResponsePartition{PartitionIndex: p,
			StartOffset: -1, Lag: -1})
	}
	return t
}

// describeShareOffsets fills in the offset and lag of each partition of a group, and then calls then.
func (b *Broker) describeShareOffsets(g *message.DescribeShareGroupOffsetsResponseGroup, then func()) {
	type place struct{ topic, partition int }
	var all []place
	for i := range g.Topics {
		for j := range g.Topics[i].Partitions {
			if b.Image().Topic(g.Topics[i].TopicName).Partition(g.Topics[i].Partitions[j].PartitionIndex) != nil {
				all = append(all, place{i, j})
			}
		}
	}
	if !b.Shares.TopicExists() {
		all = nil // no share group has any state yet
	}
	bound := b.ShareFetch.ReadBound(g.GroupId)
	async.Gather(len(all), func(i int, done func()) {
		t := &g.Topics[all[i].topic]
		p := &t.Partitions[all[i].partition]
		key := share.Key{Group: g.GroupId, Topic: t.TopicId, Partition: p.PartitionIndex}
		b.Shares.Submit(key, share.Summarize{Key: key}, func(result any, code errcode.Code) {
			s, _ := result.(share.Summary)
			if code == errcode.None {
				code = s.Code
			}
			if code != errcode.None {
				p.ErrorCode, p.ErrorMessage = int16(code), new(code.Text())
				done()
				return
			}
			p.StartOffset, p.LeaderEpoch = s.Start, s.LeaderEpoch
			if s.Start < 0 || s.Complete < 0 {
				done()
				return
			}
			b.endOffset(t.TopicName, p.PartitionIndex, bound, func(end int64) {
				if end >= 0 {
					p.Lag = max(0, end-s.Start-int64(s.Complete))
				}
				done()
			})
		})
	}, then)
}

// endOffset gets the latest offset of a partition from its leader. done gets -1 if that fails.
func (b *Broker) endOffset(name string, index int32, bound storage.Bound, done func(int64)) {
	if p, code := b.Replicas.Leader(b.Replicas.Topic(name), index, -1); code == errcode.None {
		found, err := p.OffsetFor(replicas.LatestTimestamp, bound)
		if err != nil {
			found.Offset = -1
		}
		done(found.Offset)
		return
	}
	img := b.Image()
	p := img.Topic(name).Partition(index)
	if p == nil || p.Leader == image.NoLeader || p.Leader == b.NodeID {
		done(-1)
		return
	}
	req := &message.ListOffsetsRequest{ReplicaId: -1, Topics: []message.ListOffsetsTopic{{Name: name,
		Partitions: []message.ListOffsetsPartition{{PartitionIndex: index, CurrentLeaderEpoch: -1,
			Timestamp: replicas.LatestTimestamp}}}}}
	if bound == storage.BoundStable {
		req.IsolationLevel = 1
	}
	b.Brokers.Send(img, p.Leader, req, func(resp message.Response, err error) {
		end := int64(-1)
		if err == nil {
			if t := resp.(*message.ListOffsetsResponse).Topics; len(t) == 1 && len(t[0].Partitions) == 1 &&
				t[0].Partitions[0].ErrorCode == 0 {
				end = t[0].Partitions[0].Offset
			}
		}
		done(end)
	})
}

// handleAlterShareGroupOffsets sets the start offsets of a share group that has no members.
func handleAlterShareGroupOffsets(b *Broker, r *request.Request) {
	req := r.Body.(*message.AlterShareGroupOffsetsRequest)
	b.submitToGroup(r, req.GroupId, req, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.RespondErrorText(code)
			return
		}
		a := response.(group.ShareAlteration)
		b.applyShareOrder(a.Order, func(codes []errcode.Code) {
			for i, code := range codes {
				if code != errcode.None {
					failedAlteration(a.Response, a.Order.Make[i], code)
				}
			}
			r.Respond(a.Response)
		})
	})
}

func failedAlteration(resp *message.AlterShareGroupOffsetsResponse, at group.SharePartition, code errcode.Code) {
	for i := range resp.Responses {
		for j := range resp.Responses[i].Partitions {
			if p := &resp.Responses[i].Partitions[j]; resp.Responses[i].TopicId == at.Topic &&
				p.PartitionIndex == at.Partition {
				p.ErrorCode, p.ErrorMessage = int16(code), new(code.Text())
			}
		}
	}
}

// handleDeleteShareGroupOffsets deletes the state of some topics from a share group that has no members.
func handleDeleteShareGroupOffsets(b *Broker, r *request.Request) {
	req := r.Body.(*message.DeleteShareGroupOffsetsRequest)
	b.submitToGroup(r, req.GroupId, req, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.RespondErrorText(code)
			return
		}
		d := response.(group.ShareDeletion)
		b.applyShareOrder(d.Order, func(codes []errcode.Code) {
			for i, code := range codes {
				for j := range d.Response.Responses {
					if t := &d.Response.Responses[j]; code != errcode.None && t.TopicId == d.Order.Delete[i].Topic {
						t.ErrorCode, t.ErrorMessage = int16(code), new(code.Text())
					}
				}
			}
			r.Respond(d.Response)
		})
	})
}

// deleteShareState deletes the state of those groups that are share groups. That must happen before the groups are
// deleted.
func (b *Broker) deleteShareState(ids []string, then func()) {
	async.Gather(len(ids), func(i int, done func()) {
		b.Groups.Submit(ids[i], group.ForgetShare{Group: ids[i]}, func(response any, code errcode.Code) {
			order, _ := response.(*group.ShareOrder)
			b.applyShareOrder(order, func([]errcode.Code) { done() })
		})
	}, then)
}
