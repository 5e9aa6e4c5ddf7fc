package admin

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The requests below have fields that older versions lack, and the version is known only when a request is written. So
// each function drops such a field if that is harmless, and fails if the broker would then do something else.

// firstRelease has the first Kafka release that supports an API, or a version of it. It lists only those after 2.1.
var firstRelease = map[wire.Key]map[int16]string{
	wire.KeyIncrementalAlterConfigs: {0: "2.3"}, wire.KeyOffsetDelete: {0: "2.4"}, wire.KeyDescribeProducers: {0: "2.8"}, wire.KeyWriteTxnMarkers: {0: "2.8"},
	wire.KeyListTransactions: {0: "3.0"}, wire.KeyDescribeTransactions: {0: "3.0"}, wire.KeyListConfigResources: {0: "4.1"},
	wire.KeyDescribeClientQuotas: {0: "2.6"}, wire.KeyAlterClientQuotas: {0: "2.6"},
	wire.KeyDescribeUserScramCredentials: {0: "2.7"}, wire.KeyAlterUserScramCredentials: {0: "2.7"},
	wire.KeyElectLeaders: {0: "2.2"}, wire.KeyAlterPartitionReassignments: {0: "2.4"}, wire.KeyListPartitionReassignments: {0: "2.4"},
	wire.KeyUnregisterBroker: {0: "3.3"}, wire.KeyDescribeQuorum: {0: "3.3"}, wire.KeyUpdateFeatures: {0: "3.3"},
	wire.KeyAddRaftVoter: {0: "3.9"}, wire.KeyRemoveRaftVoter: {0: "3.9"},
	wire.KeyDescribeShareGroupOffsets: {0: "4.2"}, wire.KeyAlterShareGroupOffsets: {0: "4.2"}, wire.KeyDeleteShareGroupOffsets: {0: "4.2"},
	wire.KeyListOffsets: {MaxTimestamp.since: "3.0", EarliestLocal.since: "3.5", LatestTiered.since: "3.9"},
}

// tooOld adds the required Kafka release to an unsupported-version error. least is the lowest API version that the call
// accepts.
func tooOld(err error, key wire.Key, least int16) error {
	var op *client.OpError
	from := firstRelease[key][least]
	lacksHint := errors.As(err, &op) && op.Hint == ""
	if from != "" && unsupported(err) && lacksHint {
		op.Hint = "this needs brokers from " + from + " on"
	}
	return err
}

// adapted is a request that is written by a function.
type adapted struct {
	message.Request
	appendTo func(dst []byte, version int16) ([]byte, error)
}

func (r adapted) AppendTo(dst []byte, version int16) ([]byte, error) { return r.appendTo(dst, version) }

// adapt lets change fit req to each version. change gets a shallow copy, because a retry may go to another broker.
func adapt[T any, P interface {
	*T
	message.Request
}](req P, change func(r P, version int16) error) adapted {
	return adapted{req, func(dst []byte, version int16) ([]byte, error) {
		fitted := P(new(*req))
		if err := change(fitted, version); err != nil {
			return dst, err
		}
		return fitted.AppendTo(dst, version)
	}}
}

// adaptCreateTopics lets the broker choose the numbers of partitions and replicas, from version 4 on (KIP-464).
func adaptCreateTopics(r *message.CreateTopicsRequest, version int16) error {
	if version < 4 {
		for _, t := range r.Topics {
			if len(t.Assignments) == 0 && (t.NumPartitions == -1 || t.ReplicationFactor == -1) {
				return fmt.Errorf("%w that leaves Partitions or Replicas to the broker: "+
					"name both for topic %q, brokers before 2.4 have no default for created topics",
					client.ErrUnsupportedVersion, t.Name)
			}
		}
	}
	return nil
}

// adaptDeleteTopics uses the field for topic names that the version has.
func adaptDeleteTopics(r *message.DeleteTopicsRequest, version int16) error {
	if version < 6 {
		r.Topics = nil
	}
	return nil
}

// adaptDescribeConfigs asks for documentation from version 3 on (brokers from 2.6).
func adaptDescribeConfigs(r *message.DescribeConfigsRequest, version int16) error {
	r.IncludeDocumentation = version >= 3
	return nil
}

// adaptListConfigResources falls back to version 0, which lists only client metrics and has no filter (before
// KIP-1142).
func adaptListConfigResources(r *message.ListConfigResourcesRequest, version int16) error {
	if version < 1 {
		if !slices.Equal(r.ResourceTypes, []int8{int8(ClientMetricsResource)}) {
			return fmt.Errorf("%w for other kinds than %s, which needs brokers from 4.1 on", client.ErrUnsupportedVersion, ClientMetricsResource)
		}
		r.ResourceTypes = nil
	}
	return nil
}

// adaptDescribeCluster asks for fenced brokers from version 2 on (brokers from 4.0).
func adaptDescribeCluster(r *message.DescribeClusterRequest, version int16) error {
	r.IncludeFencedBrokers = version >= 2
	return nil
}

// adaptListGroups leaves out filters that a version lacks. Before version 5 all groups are classic ones, so a filter
// for types may be left out if it includes them. Before version 4 states are unknown.
func adaptListGroups(r *message.ListGroupsRequest, version int16) error {
	if version < 4 && len(r.StatesFilter) > 0 {
		return fmt.Errorf("%w that filters by state, which needs brokers from 2.6 on", client.ErrUnsupportedVersion)
	}
	if version < 5 && len(r.TypesFilter) > 0 {
		if !slices.Contains(r.TypesFilter, string(ClassicGroup)) {
			return fmt.Errorf("%w that filters by type, which needs brokers from 3.8 on", client.ErrUnsupportedVersion)
		}
		r.TypesFilter = nil
	}
	return nil
}

// adaptListTransactions fails if the version lacks a filter, because the list would be too long. Durations need
// version 1 (brokers from 3.8), patterns version 2 (brokers from 4.1).
func adaptListTransactions(r *message.ListTransactionsRequest, version int16) error {
	if version < 1 && r.DurationFilter >= 0 {
		return fmt.Errorf("%w that filters by duration, which needs brokers from 3.8 on", client.ErrUnsupportedVersion)
	}
	if version < 2 && r.TransactionalIdPattern != nil {
		return fmt.Errorf("%w that filters by pattern, which needs brokers from 4.1 on", client.ErrUnsupportedVersion)
	}
	return nil
}

// adaptLeaveGroup removes one member by its id before version 3 (brokers before 2.4), which has no list of members.
func adaptLeaveGroup(r *message.LeaveGroupRequest, version int16) error {
	if version < 5 {
		r.Members = slices.Clone(r.Members)
		for i := range r.Members {
			r.Members[i].Reason = nil
		}
	}
	if version < 3 {
		if len(r.Members) != 1 || r.Members[0].GroupInstanceId != nil {
			return fmt.Errorf("%w for several members or by instance id, which needs brokers from 2.4 on: "+
				"remove one at a time, by member id", client.ErrUnsupportedVersion)
		}
		r.MemberId, r.Members = r.Members[0].MemberId, nil
	}
	return nil
}

// Versions of OffsetFetch.
const (
	firstOffsetFetchOfAll   = 2 // null means all topics
	firstBatchedOffsetFetch = 8 // takes several groups (KIP-709, brokers from 3.0)
	lastOffsetFetchByName   = 9 // later ones return topic ids in place of names
)

// fetchAllOffsets requests all offsets of the groups. An old version takes only one group.
func fetchAllOffsets(groups []string) message.Request {
	return adapt(message.NewOffsetFetchRequest(), func(r *message.OffsetFetchRequest, version int16) error {
		switch {
		case version >= firstBatchedOffsetFetch:
			for _, group := range groups {
				r.Groups = append(r.Groups, message.OffsetFetchRequestGroup{GroupId: group, MemberEpoch: -1})
			}
		case len(groups) > 1:
			return fmt.Errorf("%w for several groups, which needs brokers from 3.0 on", client.ErrUnsupportedVersion)
		default:
			r.GroupId, r.Topics = groups[0], nil
		}
		return nil
	})
}

// fetchedGroups returns the groups in a response of any version. first is the first group of the request.
func fetchedGroups(resp *message.OffsetFetchResponse, first string) []message.OffsetFetchResponseGroup {
	if len(resp.Groups) > 0 {
		return resp.Groups
	}
	g := message.OffsetFetchResponseGroup{GroupId: first, ErrorCode: resp.ErrorCode}
	for _, t := range resp.Topics {
		topic := message.OffsetFetchResponseTopics{Name: t.Name}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, message.OffsetFetchResponsePartitions{
				PartitionIndex: p.PartitionIndex, CommittedOffset: p.CommittedOffset,
				CommittedLeaderEpoch: p.CommittedLeaderEpoch, Metadata: p.Metadata, ErrorCode: p.ErrorCode})
		}
		g.Topics = append(g.Topics, topic)
	}
	return []message.OffsetFetchResponseGroup{g}
}
