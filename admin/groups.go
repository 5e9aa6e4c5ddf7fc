package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/message"
)

// GroupState is Kafka's name of the state of a group. Newer brokers may have more states.
type GroupState string

// The states of groups. PreparingRebalance and CompletingRebalance are for classic groups only, Assigning and Reconciling for
// consumer groups (KIP-848) and streams groups (KIP-1071), NotReady for streams groups: topics are missing.
const (
	GroupEmpty               GroupState = "Empty"
	GroupPreparingRebalance  GroupState = "PreparingRebalance"
	GroupCompletingRebalance GroupState = "CompletingRebalance"
	GroupAssigning           GroupState = "Assigning"
	GroupReconciling         GroupState = "Reconciling"
	GroupNotReady            GroupState = "NotReady"
	GroupStable              GroupState = "Stable"
	GroupDead                GroupState = "Dead"
)

// GroupType is Kafka's name of the protocol of a group. Newer brokers may have more types.
type GroupType string

// The types of groups.
const (
	ClassicGroup  GroupType = "Classic"
	ConsumerGroup GroupType = "Consumer" // KIP-848
	ShareGroup    GroupType = "Share"    // KIP-932
	StreamsGroup  GroupType = "Streams"  // KIP-1071
)

// groupTypes lists the known types for matching without regard to case, which differs between broker versions.
var groupTypes = []GroupType{ClassicGroup, ConsumerGroup, ShareGroup, StreamsGroup}

func groupType(s string) GroupType {
	for _, t := range groupTypes {
		if strings.EqualFold(string(t), s) {
			return t
		}
	}
	return GroupType(s)
}

// GroupFilter selects groups for ListGroups. A nil field selects all. Filtering by States needs brokers from 2.6 on, by
// Types from 3.8 on; older brokers have only classic groups.
type GroupFilter struct {
	States []GroupState
	Types  []GroupType
	// Protocols holds protocol types, such as "consumer" or "connect". Groups that only store offsets have the type "".
	Protocols []string
}

// ListedGroup is a row of ListGroups.
type ListedGroup struct {
	ID           string
	ProtocolType string     // "consumer" for consumers of both protocols
	State        GroupState // empty with brokers before 2.6
	Type         GroupType  // empty with brokers before 3.8
	Coordinator  int32      // a broker id
}

// ListGroups returns the groups of all brokers, sorted by id. If a broker does not respond, the error says so, and the
// rows hold the groups of the others.
func (a *Admin) ListGroups(ctx context.Context, filter GroupFilter) ([]ListedGroup, error) {
	return atBrokers(ctx, a, func(g ListedGroup) string { return g.ID }, func(ctx context.Context, broker int32) ([]ListedGroup, error) {
		return a.groupsOf(ctx, broker, filter)
	})
}

// groupsOf lists the groups that one broker coordinates.
func (a *Admin) groupsOf(ctx context.Context, broker int32, filter GroupFilter) ([]ListedGroup, error) {
	req := message.NewListGroupsRequest()
	for _, s := range filter.States {
		req.StatesFilter = append(req.StatesFilter, string(s))
	}
	for _, t := range filter.Types {
		req.TypesFilter = append(req.TypesFilter, string(t))
	}
	resp, err := once[*message.ListGroupsResponse](ctx, a, broker, 0, adapt(req, adaptListGroups))
	if err != nil {
		return nil, err
	}
	if err := rowError("list groups of", a.cl.BrokerName(broker), resp.ErrorCode, nil); err != nil {
		return nil, err
	}
	var rows []ListedGroup
	for _, g := range resp.Groups {
		if len(filter.Protocols) == 0 || slices.Contains(filter.Protocols, g.ProtocolType) {
			rows = append(rows, ListedGroup{g.GroupId, g.ProtocolType, GroupState(g.GroupState), groupType(g.GroupType), broker})
		}
	}
	return rows, nil
}

// DeletedGroup is a row of DeleteGroups.
type DeletedGroup struct {
	ID  string
	Err error
}

// DeleteGroups deletes groups with their committed offsets. A group with members is an error that matches
// errcode.NonEmptyGroup.
func (a *Admin) DeleteGroups(ctx context.Context, ids ...string) ([]DeletedGroup, error) {
	ids = unique(ids)
	errs := a.atCoordinators(ctx, client.GroupCoordinator, ids, func(ctx context.Context, coordinator client.Node, some []int, errs []error) {
		req := &message.DeleteGroupsRequest{GroupsNames: at(ids, some)}
		resp, err := once[*message.DeleteGroupsResponse](ctx, a, coordinator.ID, 0, req)
		if err != nil {
			setAll(errs, some, err)
			return
		}
		results := byName(resp.Results, func(r message.DeletableGroupResult) string { return r.GroupId })
		for _, i := range some {
			r, ok := results[ids[i]]
			errs[i] = resultError("delete group", ids[i], ok, r.ErrorCode, r.ErrorMessage)
		}
	})
	rows := make([]DeletedGroup, len(ids))
	for i, err := range errs {
		rows[i] = DeletedGroup{ids[i], err}
	}
	return rows, outcome(ctx, errs)
}

// atCoordinators calls send concurrently for the coordinators of groups or transactional ids. It retries if a
// coordinator has moved, is loading or has failed. send gets the indexes of the keys that its broker coordinates, and
// must write only those elements of errs.
func (a *Admin) atCoordinators(ctx context.Context, kind client.CoordinatorKind, keys []string,
	send func(ctx context.Context, at client.Node, some []int, errs []error)) []error {
	return a.rounds(ctx, len(keys), transient, func(ctx context.Context, left []int, errs []error) {
		nodes, failed, err := a.cl.Coordinators(ctx, kind, at(keys, left)...)
		byNode := map[client.Node][]int{}
		for _, i := range left {
			node, found := nodes[keys[i]]
			if !found {
				errs[i] = fmt.Errorf("find the coordinator of %s %q: %w", coordinated[kind], keys[i], cmp.Or(err, failed[keys[i]], error(client.ErrProtocol)))
				continue
			}
			byNode[node] = append(byNode[node], i)
		}
		var wg sync.WaitGroup
		for node, some := range byNode {
			wg.Go(func() { send(ctx, node, some, errs) }) // ends with its requests, which end with ctx
		}
		wg.Wait()
		for _, i := range left {
			if errs[i] != nil && client.Retriable(errs[i]) { // also helps the other users of this client
				seam.ForgetCoordinator(a.cl, kind, keys[i])
			}
		}
	})
}

// coordinated names what a kind of coordinator manages, for errors.
var coordinated = map[client.CoordinatorKind]string{client.GroupCoordinator: "group", client.TransactionCoordinator: "transactional id"}

// unsupported reports whether a broker does not support a request, or not for this kind of group.
func unsupported(err error) bool { return errors.Is(err, client.ErrUnsupportedVersion) }
