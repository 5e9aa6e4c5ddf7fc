package control

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker"
)

const maxNetFaults = 1000

// checkNetFault returns an error if a field names an unknown node, or if there is no room for another fault.
func (s *session) checkNetFault(field string, nodes ...int32) error {
	if len(s.Cluster.Net().Faults()) >= maxNetFaults {
		return fmt.Errorf("the network has %d faults already: see /network/heal", maxNetFaults)
	}
	isClients := func(id int32) bool { return id == fakebroker.Clients }
	return s.known(field, slices.DeleteFunc(slices.Clone(nodes), isClients)...)
}

type splitRequest struct {
	Nodes []int32 `json:"nodes" need:"" min:"-1" doc:"Brokers of one side. Clients reach both, or with -1 only this."`
}

func (s *session) split(_ context.Context, in splitRequest) error {
	if err := s.checkNetFault("nodes", in.Nodes...); err != nil {
		return err
	}
	if !slices.ContainsFunc(s.ids, func(id int32) bool { return !slices.Contains(in.Nodes, id) }) {
		return errors.New("no broker is on the other side: to cut the clients off, send the nodes [-1]")
	}
	s.Cluster.Net().Split(in.Nodes...)
	return nil
}

type dropRequest struct {
	From   int32 `json:"from" need:"" min:"-1" doc:"A broker, or -1 for all clients."`
	To     int32 `json:"to" need:"" min:"-1" doc:"A broker, or -1 for all clients."`
	OneWay bool  `json:"one_way" doc:"Let the traffic in the other direction pass."`
}

func (s *session) drop(_ context.Context, in dropRequest) error {
	if err := errors.Join(s.checkNetFault("from", in.From), s.checkNetFault("to", in.To)); err != nil {
		return err
	}
	switch {
	case in.From == in.To:
		return fmt.Errorf("from and to are both %d: name two nodes", in.To)
	case in.OneWay:
		s.Cluster.Net().OneWay(in.From, in.To)
	default:
		s.Cluster.Net().Drop(in.From, in.To)
	}
	return nil
}

type delayRequest struct {
	Delay millis  `json:"delay_ms" need:"" min:"1" doc:"A request and its response take twice this time."`
	Nodes []int32 `json:"nodes" min:"-1" doc:"Brokers, and -1 for all clients. Default: all nodes."`
}

func (s *session) delay(_ context.Context, in delayRequest) error {
	err := s.checkNetFault("nodes", in.Nodes...)
	if err == nil {
		s.Cluster.Net().Delay(in.Delay.duration(), in.Nodes...)
	}
	return err
}

type bandwidthRequest struct {
	Rate  int     `json:"bytes_per_second" need:"" min:"1"`
	Nodes []int32 `json:"nodes" min:"-1" doc:"Brokers, and -1 for all clients. Default: all nodes."`
}

func (s *session) bandwidth(_ context.Context, in bandwidthRequest) error {
	err := s.checkNetFault("nodes", in.Nodes...)
	if err == nil {
		s.Cluster.Net().Bandwidth(in.Rate, in.Nodes...)
	}
	return err
}

func (s *session) heal(context.Context, none) error {
	s.Cluster.Net().Heal()
	return nil
}
