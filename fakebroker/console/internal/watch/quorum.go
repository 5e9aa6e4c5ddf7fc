package watch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (w *Watcher) pollQuorum(ctx context.Context) time.Duration {
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: "__cluster_metadata", Partitions: make([]message.DescribeQuorumRequestPartitionData, 1)}}
	to, _ := w.metadataTarget(w.known())
	resp, err := request[*message.DescribeQuorumResponse](ctx, w.ofQuorum, to.Within(2*time.Second), 3*time.Second, req)
	var q Quorum
	if err == nil {
		q, err = quorumOf(resp)
	}
	isRefused := errors.Is(err, client.ErrUnsupportedVersion) || errors.Is(err, errcode.ClusterAuthorizationFailed)
	w.update(func(s *State) {
		if err != nil {
			s.Quorum.Problem = problem(err)
			if !isRefused {
				s.nextSource()
			}
			return
		}
		s.Events, s.Quorum = remember(s.Events, quorumEvents(s.Quorum, q, time.Now())...), q
	})
	if isRefused {
		return idleTimeout
	}
	return time.Second
}

// nextSource takes the metadata from the next broker that runs. One that is cut off from the quorum still responds, but with
// what it knew before.
func (s *State) nextSource() {
	at := slices.IndexFunc(s.Brokers, func(b Broker) bool { return s.source != nil && b.ID == *s.source })
	for _, b := range slices.Concat(s.Brokers[at+1:], s.Brokers[:at+1]) {
		if b.State == Running {
			s.source = &b.ID
			return
		}
	}
}

func quorumOf(resp *message.DescribeQuorumResponse) (Quorum, error) {
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return Quorum{}, errors.New("the response to DescribeQuorum is empty")
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return Quorum{}, errcode.Code(p.ErrorCode)
	}
	q := Quorum{Leader: p.LeaderId, Epoch: p.LeaderEpoch, HighWatermark: p.HighWatermark}
	now := int64(0) // the leader's clock: it reports the current time as its own last fetch
	for _, r := range p.CurrentVoters {
		now = max(now, r.LastFetchTimestamp)
	}
	for i, r := range slices.Concat(p.CurrentVoters, p.Observers) {
		v := Voter{r.ReplicaId, "follower", r.LogEndOffset, max(0, p.HighWatermark-r.LogEndOffset), -1}
		if r.LastFetchTimestamp > 0 {
			v.SinceFetch = float64(max(0, now-r.LastFetchTimestamp) / 1000)
		}
		if i >= len(p.CurrentVoters) {
			v.Role = "observer"
		} else if v.ID == q.Leader {
			v.Role = "leader"
		}
		if v.End < 0 {
			v.Lag = -1
		}
		q.Nodes = append(q.Nodes, v)
	}
	slices.SortFunc(q.Nodes, func(a, b Voter) int { return cmp.Compare(a.ID, b.ID) })
	return q, nil
}
