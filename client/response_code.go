package client

import (
	"reflect"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// responseCode returns the error code that concerns a request as a whole. That is the top-level code, or a code of an
// item that shows that the request went to the wrong broker. The caller handles other codes of items.
//
// Fetch and Produce are left out, because the consumer and the producer handle their codes.
func responseCode(resp message.Response) errcode.Code {
	if code := topCode(resp); code != errcode.None {
		return code
	}
	return misrouted(resp)
}

// ignoredTopCodes are the APIs whose top-level code is left to the caller: Fetch, SASL, and the APIs between nodes.
var ignoredTopCodes = [wire.Keys]bool{
	wire.KeyFetch: true, wire.KeySaslHandshake: true, wire.KeySaslAuthenticate: true,

	wire.KeyVote: true, wire.KeyBeginQuorumEpoch: true, wire.KeyEndQuorumEpoch: true, wire.KeyFetchSnapshot: true,
	wire.KeyUpdateRaftVoter: true, wire.KeyEnvelope: true, wire.KeyAlterPartition: true,
	wire.KeyBrokerRegistration: true, wire.KeyBrokerHeartbeat: true, wire.KeyControllerRegistration: true,
	wire.KeyAllocateProducerIds: true, wire.KeyAssignReplicasToDirs: true,
}

// topCode returns the ErrorCode field of a response, if its schema has one.
func topCode(resp message.Response) errcode.Code {
	code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode")
	if !code.IsValid() || ignoredTopCodes[resp.Key()] {
		return errcode.None
	}
	return errcode.Code(code.Int())
}

// routedItems are the APIs that report a wrong controller or coordinator at their items. An entry names the lists that
// lead from the response to those items.
var routedItems = map[wire.Key][]string{
	wire.KeyCreateTopics:              {"Topics"},
	wire.KeyDeleteTopics:              {"Responses"},
	wire.KeyCreatePartitions:          {"Results"},
	wire.KeyAlterConfigs:              {"Responses"},
	wire.KeyIncrementalAlterConfigs:   {"Responses"},
	wire.KeyAlterClientQuotas:         {"Entries"},
	wire.KeyAlterUserScramCredentials: {"Results"},
	wire.KeyCreateAcls:                {"Results"},
	wire.KeyDeleteAcls:                {"FilterResults"},
	wire.KeyDescribeGroups:            {"Groups"},
	wire.KeyDeleteGroups:              {"Results"},
	wire.KeyConsumerGroupDescribe:     {"Groups"},
	wire.KeyOffsetFetch:               {"Groups"},
	wire.KeyOffsetCommit:              {"Topics", "Partitions"},
	wire.KeyTxnOffsetCommit:           {"Topics", "Partitions"},
}

// misrouted returns an item's code if it says that the broker is not, or not yet, the controller or coordinator. Such a
// broker rejects all items, so the whole request can be retried.
func misrouted(resp message.Response) errcode.Code {
	lists, ok := routedItems[resp.Key()]
	if !ok {
		return errcode.None
	}
	return routingCode(reflect.ValueOf(resp).Elem(), lists)
}

// routingCode returns the last routing error among the items that lists lead to from v.
func routingCode(v reflect.Value, lists []string) errcode.Code {
	if len(lists) == 0 {
		switch code := errcode.Code(v.FieldByName("ErrorCode").Int()); code {
		case errcode.NotController, errcode.NotCoordinator, errcode.CoordinatorNotAvailable,
			errcode.CoordinatorLoadInProgress:
			return code
		}
		return errcode.None
	}
	items := v.FieldByName(lists[0])
	for i := items.Len() - 1; i >= 0; i-- {
		if code := routingCode(items.Index(i), lists[1:]); code != errcode.None {
			return code
		}
	}
	return errcode.None
}
