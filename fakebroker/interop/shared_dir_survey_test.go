package interop

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wirejson"
)

// survey is everything that a broker says about its data folder, by subject. Two brokers that read the same folder say the same.
type survey map[string][]string

// surveyor asks one broker.
type surveyor struct {
	*txnTalk
	all survey
}

func surveyed(g *txnTalk) survey {
	s := surveyor{g, survey{}}
	versions := g.quiet(4, &message.ApiVersionsRequest{ClientSoftwareName: "x", ClientSoftwareVersion: "1", NodeId: -1}).(*message.ApiVersionsResponse)
	for _, f := range versions.FinalizedFeatures {
		s.note("features", "%s=%d", f.Name, f.MaxVersionLevel)
	}
	slices.Sort(s.all["features"])
	s.topics()
	s.configs()
	s.groups()
	s.transactions()
	s.rooms(versions.ApiKeys)
	return s.all
}

func (s surveyor) note(subject, format string, args ...any) {
	s.all[subject] = append(s.all[subject], fmt.Sprintf(format, args...))
}

// message notes a whole answer.
func (s surveyor) message(subject string, version int16, req message.Request) {
	s.t.Helper()
	resp := s.quiet(version, req)
	s.order(resp)
	sortHashed(resp)
	orderTransactions(resp)
	text, err := wirejson.Append(nil, resp, version)
	require.NoError(s.t, err)
	s.note(subject, "%s", text)
}

func (s surveyor) topics() {
	resp := s.quiet(13, &message.MetadataRequest{}).(*message.MetadataResponse)
	sortTopics(resp.Topics)
	for _, t := range resp.Topics {
		name := deref(t.Name)
		s.topicIDs[name] = t.TopicId
		s.note("topics", "%s has id %s and %d partitions", name, t.TopicId, len(t.Partitions))
		if strings.HasPrefix(name, "__") { // coordinators go on writing there; what they know is asked of them
			continue
		}
		for _, p := range t.Partitions {
			s.partition(name, p.PartitionIndex, p.LeaderEpoch)
		}
	}
}

func (s surveyor) partition(topic string, index, leaderEpoch int32) {
	at := fmt.Sprintf("%s-%d", topic, index)
	offsets := func(timestamp int64) (int64, int64, int32) {
		req := message.NewListOffsetsRequest()
		req.ReplicaId = -1
		req.Topics = []message.ListOffsetsTopic{{Name: topic, Partitions: []message.ListOffsetsPartition{{PartitionIndex: index, CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}
		p := s.quiet(9, req).(*message.ListOffsetsResponse).Topics[0].Partitions[0]
		require.Zero(s.t, p.ErrorCode)
		return p.Offset, p.Timestamp, p.LeaderEpoch
	}
	start, _, _ := offsets(-2)
	end, _, _ := offsets(-1)
	s.note(at, "from %d to %d", start, end)
	var times []int64
	for next := start; next < end; {
		req := s.reading(17, 1, topic, index, next)
		p := s.quiet(17, req).(*message.FetchResponse).Responses[0].Partitions[0]
		if next == start {
			s.note(at, "high watermark %d, last stable offset %d, log start offset %d", p.HighWatermark, p.LastStableOffset, p.LogStartOffset)
		}
		if next >= p.LastStableOffset { // an open transaction
			req.IsolationLevel = 0
			p = s.quiet(17, req).(*message.FetchResponse).Responses[0].Partitions[0]
		}
		require.NotEmpty(s.t, p.Records, "%s at %d of %d", at, next, end)
		for rest := p.Records; len(rest) > 0; {
			one, more, err := record.Next(rest)
			if err != nil {
				break // half a batch
			}
			line, h := describeBatch(s.t, one)
			s.note(at, "%s", line)
			rest, next, times = more, h.NextOffset(), append(times, h.MaxTimestamp)
		}
		for _, a := range p.AbortedTransactions {
			if a.FirstOffset < next {
				s.note(at+" aborted", "producer %d from %d", a.ProducerId, a.FirstOffset)
			}
		}
	}
	slices.Sort(s.all[at+" aborted"])
	s.all[at+" aborted"] = slices.Compact(s.all[at+" aborted"])
	slices.Sort(times)
	for _, t := range append([]int64{-3}, slices.Compact(times)...) {
		offset, found, epoch := offsets(t)
		s.note(at+" by time", "time %d is at offset %d of %d, epoch %d", t, offset, found, epoch)
	}
	for e := range leaderEpoch + 1 {
		req := &message.OffsetForLeaderEpochRequest{ReplicaId: -1, Topics: []message.OffsetForLeaderTopic{{Topic: topic,
			Partitions: []message.OffsetForLeaderPartition{{Partition: index, CurrentLeaderEpoch: -1, LeaderEpoch: e}}}}}
		p := s.quiet(4, req).(*message.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		require.Zero(s.t, p.ErrorCode)
		s.note(at+" epochs", "epoch %d ends with epoch %d at %d", e, p.LeaderEpoch, p.EndOffset)
	}
	s.message(at+" producers", 0, &message.DescribeProducersRequest{Topics: []message.DescribeProducersRequestTopicRequest{{Name: topic, PartitionIndexes: []int32{index}}}})
}

// describeBatch is one line about everything in a batch.
func describeBatch(t require.TestingT, one []byte) (string, record.BatchHeader) {
	require.NoError(t, record.Validate(one))
	it, err := record.Open(one, record.ReadOptions{Decompressor: compress.NewDecompressor()})
	require.NoError(t, err)
	h := it.Header()
	line := fmt.Sprintf("%d-%d epoch %d attributes %07b producer %d/%d from %d, %d records, times %d to %d:", h.BaseOffset, h.LastOffset(),
		h.PartitionLeaderEpoch, h.Attributes, h.ProducerID, h.ProducerEpoch, h.BaseSequence, h.Count, h.BaseTimestamp, h.MaxTimestamp)
	for r := range it.All() {
		line += fmt.Sprintf(" %d@%d %s=%s", r.Offset, r.Timestamp, text(r.Key), text(r.Value))
		for k, v := range r.Headers.All() {
			line += fmt.Sprintf(" %q:%s", k, text(v))
		}
	}
	require.NoError(t, it.Err())
	return line, h
}

// text shows bytes so that null and nothing differ, and a sum of many.
func text(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) > 200:
		return fmt.Sprintf("%d bytes %x", len(b), sha256.Sum256(b))
	}
	return fmt.Sprintf("%q", b)
}

// configs notes every config that is set in the metadata log.
func (s surveyor) configs() {
	resources := s.quiet(1, &message.ListConfigResourcesRequest{}).(*message.ListConfigResourcesResponse).ConfigResources
	slices.SortFunc(resources, func(x, y message.ConfigResource) int {
		return cmp.Or(cmp.Compare(x.ResourceType, y.ResourceType), strings.Compare(x.ResourceName, y.ResourceName))
	})
	for _, r := range resources {
		resp := s.quiet(4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: r.ResourceType, ResourceName: r.ResourceName}}})
		sortHashed(resp)
		for _, c := range resp.(*message.DescribeConfigsResponse).Results[0].Configs {
			if c.ConfigSource < 4 || c.ConfigSource > 6 { // not what this broker was started with, defaults, and loggers of Java
				s.note("configs", "%d %s %s=%q from %d", r.ResourceType, r.ResourceName, c.Name, deref(c.Value), c.ConfigSource)
			}
		}
	}
}

func (s surveyor) groups() {
	list := s.quiet(5, &message.ListGroupsRequest{}).(*message.ListGroupsResponse).Groups
	slices.SortFunc(list, func(x, y message.ListedGroup) int { return strings.Compare(x.GroupId, y.GroupId) })
	for _, of := range list {
		switch of.GroupType {
		case "classic":
			s.message("groups", 6, &message.DescribeGroupsRequest{Groups: []string{of.GroupId}})
		case "consumer":
			s.message("groups", 1, describing(of.GroupId))
		default:
			continue
		}
		s.message("groups", 9, s.fetching(9, of.GroupId, ""))
	}
}

func (s surveyor) transactions() {
	list := s.quiet(1, message.NewListTransactionsRequest()).(*message.ListTransactionsResponse).TransactionStates
	var ids []string
	for _, t := range list {
		ids = append(ids, t.TransactionalId)
	}
	slices.Sort(ids)
	for _, id := range ids {
		s.message("transactions", 0, &message.DescribeTransactionsRequest{TransactionalIds: []string{id}})
	}
}
