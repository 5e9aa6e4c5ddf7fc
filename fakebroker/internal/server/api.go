package server

import (
	"log/slog"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
)

// apiNode has what the handlers of brokers and controllers have in common. Set all fields before the first request.
type apiNode struct {
	*nodeMetadata
	Requests   *requestServer
	Controller Controller
	Logger     *slog.Logger
	// Quorum reports the kraft.version of the metadata quorum.
	Quorum interface{ KRaftVersion() int16 }
	// Secured is true if the node has an authorizer.
	Secured bool

	atController bool
}

// brokerAPI serves the APIs of broker listeners, as Kafka's KafkaApis does. Set all fields before the first request.
type brokerAPI struct {
	apiNode
	Listeners []Listener
	LogDirs   []string

	Replicas     *replicaManager
	Fetch        *fetchHandler
	ShareFetch   *shareLeaders
	Groups       *groups
	Transactions *transactions
	Shares       *shares
	ProducerIDs  *producerIDs
	Markers      *markerWriter
	Telemetry    *telemetryReceiver
	Topics       *topicCreator
	Brokers      *brokerClient
	Tasks        *backgroundTasks

	streams streamsTopicMaker
}

// controllerAPI serves the APIs of controller listeners, as Kafka's ControllerApis does.
type controllerAPI struct {
	apiNode
	raft       Quorum
	tools      string // the name of the listener for Tools, if there is one
	warnOfNode sync.Once
}

// newControllerAPI returns the handlers of a controller. It sets the Controller and Quorum of n from local and q.
func newControllerAPI(n apiNode, local channel.Local, q Quorum, listeners []Listener) *controllerAPI {
	n.Controller, n.Quorum, n.atController = ownController{local, q}, q, true
	c := &controllerAPI{apiNode: n, raft: q}
	for _, l := range listeners {
		if l.Tools {
			c.tools = l.Name
		}
	}
	return c
}
