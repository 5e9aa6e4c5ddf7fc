package controller

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Options configure a Controller.
type Options struct {
	NodeID    int32
	ClusterID string // registrations of other clusters' brokers are refused; "" accepts all
	// Config holds the server properties; dynamic configs come from the image of each View.
	Config *config.Layers
	// NewUUID returns new topic ids. It must not return reserved ones, such as zero or the metadata topic's.
	NewUUID func() wire.UUID
	// Rand returns a number in [0, n): where the placement of a topic's replicas starts.
	Rand func(n int) int
	// Floors is zero unless the cluster was reset.
	Floors Floors
}

// Controller proposes changes of the metadata. It bases its decisions on a View. Its only own state is broker sessions
// and task timers, which it may lose at any time. It is not safe for concurrent use.
type Controller struct {
	opts     Options
	sessions sessions
	tasks    tasks
}

// New returns a controller. It handles requests at once, but tracks broker sessions only after Activate.
func New(opts Options) *Controller {
	return &Controller{opts: opts, sessions: sessions{timeout: opts.millis("broker.session.timeout.ms")}, tasks: newTasks(&opts)}
}

func (o *Options) millis(name string) time.Duration {
	return o.Config.Millis(name)
}

// View is the state that a request is validated against. It has the image with every record proposed so far, committed
// or not, and the offset of the next record.
type View struct {
	Image      *image.Image
	NextOffset int64
	// KRaftVersion is the level of kraft.version, which the quorum keeps.
	KRaftVersion int16
}

// Result is a proposal: records, and the response to send once they are committed. There may be no records.
type Result struct {
	Records  []image.Record
	Response message.Response // nil for a proposal of Tick
	// MaySplit is true if the records may be split into several batches at any point, and losing the later batches does
	// no harm. Otherwise they must be appended atomically, and are at most MaxBatchRecords.
	MaySplit bool
	Why      string // of a proposal of Tick, for the log
	Warn     bool   // log Why as a warning
	// RaiseKRaft is true if the quorum must raise kraft.version first. If it cannot, the response is KRaftNotRaised.
	RaiseKRaft bool
}

// MaxBatchRecords and MaxBatchBytes are Apache Kafka's bounds of a batch of the metadata log.
const (
	MaxBatchRecords = 10_000
	MaxBatchBytes   = 8 << 20
)

// Handle proposes the records and the response for a request. It changes no metadata. It expects requests in their
// newest version, and already authorized. An error means that req is not a request for a controller.
func (c *Controller) Handle(now time.Time, v View, req message.Request) (Result, error) {
	r, err := c.decide(now, v, req)
	if !r.MaySplit && len(r.Records) > MaxBatchRecords {
		text := tooManyRecords
		outcomes(r.Response, func(code *int16, msg **string) { *code, *msg = int16(errcode.PolicyViolation), &text })
		r.Records = nil
	}
	return r, err
}

func (c *Controller) decide(now time.Time, v View, req message.Request) (Result, error) {
	switch r := req.(type) {
	case *message.CreateTopicsRequest:
		return c.createTopics(v, r), nil
	case *message.DeleteTopicsRequest:
		return c.deleteTopics(v, r), nil
	case *message.CreatePartitionsRequest:
		return c.createPartitions(v, r), nil
	case *message.IncrementalAlterConfigsRequest:
		return c.incrementalAlterConfigs(v, r), nil
	case *message.AlterConfigsRequest:
		return c.alterConfigs(v, r), nil
	case *message.AllocateProducerIdsRequest:
		return c.allocateProducerIDs(v, r), nil
	case *message.BrokerRegistrationRequest:
		return c.registerBroker(now, v, r), nil
	case *message.BrokerHeartbeatRequest:
		return c.heartbeat(now, v, r), nil
	case *message.AlterPartitionRequest:
		return c.alterPartition(v, r), nil
	case *message.ElectLeadersRequest:
		return c.electLeaders(v, r), nil
	case *message.AlterPartitionReassignmentsRequest:
		return c.reassign(v, r), nil
	case *message.ListPartitionReassignmentsRequest:
		return listReassignments(v.Image, r), nil
	case *message.AssignReplicasToDirsRequest:
		return c.assignReplicas(v, r), nil
	case *message.UnregisterBrokerRequest:
		return c.unregisterBroker(v, r), nil
	case *message.ControllerRegistrationRequest:
		return c.registerController(v, r), nil
	case *message.UnregisterControllerRequest:
		return c.unregisterController(v, r), nil
	case *message.UpdateFeaturesRequest:
		return c.updateFeatures(v, r), nil
	case *message.CreateAclsRequest:
		return c.createACLs(v, r), nil
	case *message.DeleteAclsRequest:
		return c.deleteACLs(v, r), nil
	case *message.AlterUserScramCredentialsRequest:
		return c.alterScram(v, r), nil
	case *message.AlterClientQuotasRequest:
		return c.alterQuotas(v, r), nil
	case *TokenRequest:
		return c.delegationToken(now, v, r), nil
	}
	return Result{}, fmt.Errorf("controller: %T is no request for a controller", req)
}

// layers returns the configs of this node as of the image.
func (c *Controller) layers(i *image.Image) *config.Layers {
	own := config.Resource{Type: config.BrokerResource, Name: fmt.Sprint(c.opts.NodeID)}
	all := config.Resource{Type: config.BrokerResource}
	return c.opts.Config.With(i.Configs(own), i.Configs(all))
}

// apiError is an error code and message for a response. The zero value is success. A nil message is null on the wire.
type apiError struct {
	code    errcode.Code
	message *string
}

func refuse(code errcode.Code, format string, args ...any) apiError {
	msg := fmt.Sprintf(format, args...)
	return apiError{code: code, message: &msg}
}

func invalid(format string, args ...any) apiError {
	return refuse(errcode.InvalidRequest, format, args...)
}

func (e apiError) failed() bool { return e.code != errcode.None }
