package control

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

func health(*session) (none, error) { return none{}, nil }

func ready(s *session) (none, error) {
	if s == nil || s.resetting.Load() || (s.Cluster != nil && s.controller() == nil) {
		return none{}, refuse(http.StatusServiceUnavailable, "not ready")
	}
	return none{}, nil
}

// controller returns the active controller, or nil if there is none that responds.
func (s *session) controller() *int32 {
	id := s.Cluster.Controller()
	if !slices.Contains(s.ids, id) || s.stateOf(id) != "running" {
		return nil
	}
	return &id
}

type brokerList struct {
	Brokers    []broker `json:"brokers" need:""`
	Controller *int32   `json:"controller,omitempty" doc:"The active controller, if there is one."`
}

type broker struct {
	ID      int32  `json:"id" need:""`
	Address string `json:"address" need:"" doc:"HOST:PORT for clients."`
	State   string `json:"state" need:"" enum:"state"`
}

var brokerStates = []string{"running", "paused", "starting", "stopped"}

func (s *session) listBrokers() (list brokerList, err error) {
	if err := s.check(); err != nil {
		return list, err
	}
	for i, addr := range s.Cluster.Addrs() {
		list.Brokers = append(list.Brokers, broker{ID: s.ids[i], Address: addr, State: s.stateOf(s.ids[i])})
	}
	list.Controller = s.controller()
	return list, nil
}

func (s *session) stateOf(id int32) string {
	stopped := slices.Contains(s.Cluster.Stopped(), id)
	switch {
	case stopped && slices.Contains(s.Board.Starting(), id):
		return "starting"
	case stopped:
		return "stopped"
	case slices.Contains(s.Cluster.Paused(), id):
		return "paused"
	}
	return "running"
}

// known returns an error if an id in a field belongs to no broker.
func (s *session) known(field string, ids ...int32) error {
	for _, id := range ids {
		if !slices.Contains(s.ids, id) {
			return blame(http.StatusNotFound, field, "there is no broker %d: the brokers are %v", id, s.ids)
		}
	}
	return nil
}

// chosen returns the brokers of the field "brokers", sorted. Without that field it returns all.
func (s *session) chosen(ids []int32) ([]int32, error) {
	if ids == nil {
		return s.ids, nil
	}
	return slices.Compact(slices.Sorted(slices.Values(ids))), s.known("brokers", ids...)
}

type brokersRequest struct {
	Brokers []int32 `json:"brokers" doc:"The ids of brokers. Default: all."`
}

func press(which switchboard.Switch) action[brokersRequest] {
	return func(s *session, ctx context.Context, in brokersRequest) error {
		ids, err := s.chosen(in.Brokers)
		if err == nil {
			_, err = s.Board.Press(ctx, which, ids)
		}
		return err
	}
}

func (s *session) startBrokers(ctx context.Context, in brokersRequest) error {
	ids, err := s.chosen(in.Brokers)
	if err != nil {
		return err
	}
	waiting, err := s.Board.Start(ctx, ids)
	if err == nil && len(waiting) > 0 {
		err = fmt.Errorf("the brokers %v will start when a majority of the controllers responds", waiting)
	}
	return err
}

func (s *session) disconnect(_ context.Context, in brokersRequest) error {
	ids, err := s.chosen(in.Brokers)
	if err == nil {
		s.Cluster.Disconnect(ids...)
	}
	return err
}

type moveRequest struct {
	Topic     string `json:"topic" need:""`
	Partition int32  `json:"partition" need:""`
	Broker    int32  `json:"broker" need:"" doc:"The new leader."`
}

func (s *session) moveLeader(ctx context.Context, in moveRequest) error {
	if err := s.known("broker", in.Broker); err != nil {
		return err
	}
	return s.Cluster.MoveLeader(ctx, in.Topic, in.Partition, in.Broker)
}
