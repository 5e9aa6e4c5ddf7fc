package client

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// CoordinatorKind is the key type of FindCoordinator.
type CoordinatorKind int8

// Kafka's kinds of coordinator.
const (
	GroupCoordinator       CoordinatorKind = 0
	TransactionCoordinator CoordinatorKind = 1
	ShareCoordinator       CoordinatorKind = 2
)

// String returns the name of the kind.
func (k CoordinatorKind) String() string {
	switch k {
	case GroupCoordinator:
		return "group"
	case TransactionCoordinator:
		return "transaction"
	case ShareCoordinator:
		return "share"
	}
	return fmt.Sprintf("coordinator kind %d", int8(k))
}

type targetKind uint8

const (
	toAny targetKind = iota
	toController
	toBroker
	toLeader
	toCoordinator
)

// Target says which broker a request is for.
type Target struct {
	kind      targetKind
	purpose   core.Purpose
	broker    int32
	topic     string
	partition int32
	coord     CoordinatorKind
	key       string
	timeout   time.Duration

	minVersion, maxVersion int16
}

// AnyBroker targets any broker, and prefers one with an open connection.
func AnyBroker() Target { return Target{kind: toAny} }

// Controller targets the active controller. With KRaft, it targets the broker that the metadata names as the
// controller. That broker forwards the request to the actual controller.
func Controller() Target { return Target{kind: toController} }

// Broker targets the broker with this id.
func Broker(id int32) Target { return Target{kind: toBroker, broker: id} }

// LeaderOf targets the leader of a partition.
func LeaderOf(topic string, partition int32) Target {
	return Target{kind: toLeader, purpose: core.Fetch, topic: topic, partition: partition}
}

// Coordinator targets the coordinator of a group, a transactional id or a share group.
func Coordinator(kind CoordinatorKind, key string) Target {
	purpose := core.Group
	if kind == TransactionCoordinator {
		purpose = core.Transactions
	}
	return Target{kind: toCoordinator, purpose: purpose, coord: kind, key: key}
}

// Within returns a copy of the target on which each attempt of a request times out after d, instead of after
// request.timeout.ms. Use it for requests that a broker may take a long time to complete, such as JoinGroup or
// CreateTopics. The total time of all attempts is limited to default.api.timeout.ms or d, whichever is longer.
func (t Target) Within(d time.Duration) Target { t.timeout = d; return t }

// Versions returns a copy of the target that allows only request versions in the given range, inclusive. If most is
// zero, the upper limit is the latest stable version.
func (t Target) Versions(least, most int16) Target {
	t.minVersion, t.maxVersion = least, most
	return t
}

// String describes the target, for errors and log messages.
func (t Target) String() string {
	switch t.kind {
	case toController:
		return "the controller"
	case toBroker:
		return fmt.Sprintf("broker %d", t.broker)
	case toLeader:
		return fmt.Sprintf("the leader of %s-%d", t.topic, t.partition)
	case toCoordinator:
		return fmt.Sprintf("the %s coordinator of %q", t.coord, t.key)
	}
	return "any broker"
}
