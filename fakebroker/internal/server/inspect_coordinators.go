package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/coordinators"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Group returns the current state of a group, which is Dead if it does not exist. If the coordinator is loading or on
// another broker, the error is an errcode.Code.
func (b *Broker) Group(ctx context.Context, id string) (*group.View, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	if !b.groups.TopicExists() {
		return &group.View{ID: id, State: group.Dead}, nil
	}
	v, err := b.groups.Call(ctx, id, group.Inspect{Group: id})
	if err != nil {
		return nil, err
	}
	return v.(*group.View), nil
}

// Groups returns the sorted ids of the groups that this broker coordinates.
func (b *Broker) Groups(ctx context.Context) ([]string, error) {
	replies, err := b.groups.CallAll(ctx, coordinator.Request{Body: &message.ListGroupsRequest{}, Version: 5})
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, a := range replies {
		if list, ok := a.Response.(*message.ListGroupsResponse); ok {
			for _, g := range list.Groups {
				ids = append(ids, g.GroupId)
			}
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// CommandGroup sends a group.ForceRebalance, FenceMember or ExpireSession to the coordinator of a group.
func (b *Broker) CommandGroup(ctx context.Context, id string, body any) error {
	if !b.groups.TopicExists() {
		return cmp.Or(context.Cause(ctx), errcode.GroupIdNotFound.Err())
	}
	result, err := b.groups.Call(ctx, id, body)
	if err != nil {
		return err
	}
	return result.(errcode.Code).Err()
}

// AwaitGroup waits until check accepts the state of a group, and returns that state.
func (b *Broker) AwaitGroup(ctx context.Context, id string, check func(*group.View) bool) (*group.View, error) {
	v, err := coordinators.AwaitKey(ctx, &b.groups.Host, id, func() (*group.View, error) {
		return b.Group(ctx, id)
	}, check)
	if err != nil {
		state := group.Dead
		if v != nil {
			state = v.State
		}
		return v, fmt.Errorf("await group %s, which is %s: %w", id, state, err)
	}
	return v, nil
}

// ReloadCoordinator makes the coordinator of a group resign and load its log again.
func (b *Broker) ReloadCoordinator(ctx context.Context, id string) error {
	return b.groups.Reload(ctx, id)
}

// Transaction returns the state of a transactional id, which is Dead if it does not exist. If the coordinator is
// loading or on another broker, the error is an errcode.Code.
func (b *Broker) Transaction(ctx context.Context, id string) (*transaction.View, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	if !b.transactions.TopicExists() {
		return &transaction.View{ID: id, State: transaction.Dead, ProducerID: -1, ProducerEpoch: -1}, nil
	}
	v, err := b.transactions.Call(ctx, id, transaction.Inspect{ID: id})
	if err != nil {
		return nil, err
	}
	return v.(*transaction.View), nil
}

// Transactions returns the transactional ids that this broker coordinates, sorted. It returns
// COORDINATOR_LOAD_IN_PROGRESS while the list would be incomplete.
func (b *Broker) Transactions(ctx context.Context) ([]*transaction.View, error) {
	replies, err := b.transactions.CallAll(ctx, coordinator.Request{Body: transaction.InspectAll{}})
	if err != nil {
		return nil, err
	}
	var all []*transaction.View
	for _, a := range replies {
		if a.Code != errcode.None {
			return nil, a.Code
		}
		all = append(all, a.Response.([]*transaction.View)...)
	}
	slices.SortFunc(all, func(a, b *transaction.View) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

// TimeOutTransaction aborts the open transaction of an id as if its timeout had passed.
func (b *Broker) TimeOutTransaction(ctx context.Context, id string) error {
	if !b.transactions.TopicExists() {
		return cmp.Or(context.Cause(ctx), errcode.TransactionalIdNotFound.Err())
	}
	_, err := b.transactions.Call(ctx, id, transaction.TimeOut{ID: id, Producer: transaction.NoProducer,
		NewProducerID: -1})
	return err
}

// AwaitTransaction waits until check accepts the state of a transactional id, and returns that state.
func (b *Broker) AwaitTransaction(ctx context.Context, id string,
	check func(*transaction.View) bool) (*transaction.View, error) {
	v, err := coordinators.AwaitKey(ctx, &b.transactions.Host, id, func() (*transaction.View, error) {
		return b.Transaction(ctx, id)
	}, check)
	if err != nil {
		state := transaction.Dead
		if v != nil {
			state = v.State
		}
		return v, fmt.Errorf("await transaction %s, which is %s: %w", id, state, err)
	}
	return v, nil
}

// ReloadTransactions makes the coordinator of a transactional id resign and load its log again.
func (b *Broker) ReloadTransactions(ctx context.Context, id string) error {
	return b.transactions.Reload(ctx, id)
}

// SharedTopics returns the partitions that a share group has state for. This broker must be its group coordinator.
func (b *Broker) SharedTopics(ctx context.Context, id string) (map[wire.UUID][]int32, error) {
	if !b.groups.TopicExists() {
		return nil, context.Cause(ctx)
	}
	result, err := b.groups.Call(ctx, id, group.SharedTopics{Group: id})
	topics, _ := result.(map[wire.UUID][]int32)
	return topics, err
}

// AwaitShare waits until check accepts the stored state of a share partition. This broker must be its share
// coordinator.
func (b *Broker) AwaitShare(ctx context.Context, key share.Key, check func(*sharepartition.Partition) bool) error {
	_, err := coordinators.AwaitKey(ctx, &b.shares.Host, key.Group, func() (*sharepartition.Partition, error) {
		result, err := b.shares.Call(ctx, key.String(), share.Inspect{Key: key})
		s, _ := result.(share.State)
		p, _ := sharepartition.New(sharepartition.Settings{}, s.Start, s.Batches)
		return p, err
	}, check)
	return err
}
