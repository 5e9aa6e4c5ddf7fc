package control

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker"
)

type recordsRequest struct {
	Topic string `json:"topic" need:"" doc:"It need not exist yet."`
	Count int    `json:"count" need:"" doc:"The least number, in all partitions together."`
}

type recordCount struct {
	Count int `json:"count" need:"" doc:"All records of the topic that a consumer with read_committed gets."`
}

func (s *session) awaitRecords(ctx context.Context, in recordsRequest) (recordCount, error) {
	records, err := s.Cluster.TopicRecords(ctx, in.Topic, in.Count)
	return recordCount{len(records)}, err
}

type commitsRequest struct {
	Group string `json:"group" need:""`
	Topic string `json:"topic" need:""`
}

func (s *session) awaitCommits(ctx context.Context, in commitsRequest) error {
	return s.Cluster.AwaitCommitted(ctx, in.Group, in.Topic)
}

type stableRequest struct {
	Group      string `json:"group" need:""`
	Members    int    `json:"members" min:"1" doc:"The exact number of members. Default: any."`
	Generation int32  `json:"generation" doc:"The least generation, or group epoch."`
}

type stableGroup struct {
	Members    int   `json:"members" need:""`
	Generation int32 `json:"generation" need:"" doc:"The generation, or the group epoch. A rebalance raises it."`
}

func (s *session) awaitGroup(ctx context.Context, in stableRequest) (stableGroup, error) {
	g, err := s.Cluster.AwaitGroup(ctx, in.Group, fakebroker.GroupIs("Stable"), func(g *fakebroker.Group) bool {
		return (in.Members == 0 || len(g.Members) == in.Members) && g.Generation >= in.Generation
	})
	if err != nil {
		return stableGroup{}, err
	}
	return stableGroup{Members: len(g.Members), Generation: g.Generation}, nil
}

type partitionRequest struct {
	Topic     string `json:"topic" need:""`
	Partition int32  `json:"partition" need:""`
}

type leader struct {
	Broker int32 `json:"broker" need:"" doc:"The leader."`
}

func (s *session) awaitLeader(ctx context.Context, in partitionRequest) (leader, error) {
	id, err := s.Cluster.AwaitLeader(ctx, in.Topic, in.Partition)
	return leader{id}, err
}

func (s *session) awaitReplicas(ctx context.Context, in partitionRequest) error {
	return s.Cluster.AwaitISR(ctx, in.Topic, in.Partition)
}
