package api

import (
	"log/slog"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/coordinators"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/fetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sharefetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/txnmarker"
)

// Node has what the handlers of brokers and controllers have in common. Set all fields before the first request.
type Node struct {
	*cluster.Metadata
	Requests   *request.Server
	Controller Forwarder
	Logger     *slog.Logger
	// Quorum reports the kraft.version of the metadata quorum.
	Quorum interface{ KRaftVersion() int16 }
	// Secured is true if the node has an authorizer.
	Secured bool

	atController bool
}

// Broker serves the APIs of broker listeners, as Kafka's KafkaApis does. Set all fields before the first request.
type Broker struct {
	Node
	Listeners []request.Listener
	LogDirs   []string

	Replicas     *replicas.Manager
	Fetch        *fetch.Handler
	ShareFetch   *sharefetch.Manager
	Groups       *coordinators.Groups
	Transactions *coordinators.Transactions
	Shares       *coordinators.Shares
	ProducerIDs  *coordinators.ProducerIDs
	Markers      *txnmarker.Writer
	Telemetry    *Telemetry
	Topics       *cluster.TopicCreator
	Brokers      *cluster.Brokers
	Tasks        *async.Tasks
	Sequences    *sequences.Book // may be nil

	streams streamsTopicMaker
}

// Controller serves the APIs of controller listeners, as Kafka's ControllerApis does.
type Controller struct {
	Node
	raft       Quorum
	tools      string // the name of the listener for Tools, if there is one
	warnOfNode sync.Once
}

// NewController returns the handlers of a controller. It sets the Controller and Quorum of n from local and q.
func NewController(n Node, local channel.Local, q Quorum, listeners []request.Listener) *Controller {
	n.Controller = ownController{local, q}
	n.Quorum = q
	n.atController = true
	c := &Controller{Node: n, raft: q}
	for _, l := range listeners {
		if l.Tools {
			c.tools = l.Name
		}
	}
	return c
}
