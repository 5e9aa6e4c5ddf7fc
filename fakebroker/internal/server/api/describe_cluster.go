package api

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Endpoint types of DescribeCluster.
const (
	endpointBroker     int8 = 1
	endpointController int8 = 2
)

// handleDescribeCluster lists the brokers. Controllers are described by controllers, on their own listeners.
func handleDescribeCluster(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeClusterRequest)
	resp := message.NewDescribeClusterResponse()
	switch req.EndpointType {
	case endpointBroker:
		b.fillCluster(r, req, resp)
	case endpointController:
		setClusterError(resp, errcode.MismatchedEndpointType,
			"The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
	default:
		setClusterError(resp, errcode.UnsupportedEndpointType,
			fmt.Sprintf("Unsupported endpoint type %d", req.EndpointType))
	}
	r.Respond(resp)
}

func setClusterError(resp *message.DescribeClusterResponse, code errcode.Code, text string) {
	resp.ErrorCode, resp.ErrorMessage = int16(code), &text
}

func (b *Broker) fillCluster(r *request.Request, req *message.DescribeClusterRequest,
	resp *message.DescribeClusterResponse) {
	resp.ClusterId = b.ClusterID
	resp.ClusterAuthorizedOperations = request.OperationsIf(req.IncludeClusterAuthorizedOperations,
		request.ClusterOperations)
	for _, broker := range b.Image().Brokers() {
		e, ok := broker.Endpoint(r.Listener)
		if !ok || (broker.Fenced && !req.IncludeFencedBrokers) {
			continue
		}
		if resp.ControllerId < 0 && !broker.Fenced {
			resp.ControllerId = broker.ID
		}
		resp.Brokers = append(resp.Brokers, message.DescribeClusterBroker{BrokerId: broker.ID, Host: r.AdvertisedHost(e.Host), Port: int32(e.Port),
			Rack: broker.Rack, IsFenced: broker.Fenced})
	}
}

// NoCluster is the DescribeCluster error message of a controller that has no cluster id yet. Other nodes compare
// against it.
const NoCluster = "This controller has an empty data directory, and belongs to no cluster yet."

// handleDescribeControllers serves DescribeCluster on a controller listener. Unlike the list of brokers, the list of
// controllers needs ALTER on the cluster.
func handleDescribeControllers(c *Controller, r *request.Request) {
	req := r.Body.(*message.DescribeClusterRequest)
	resp := message.NewDescribeClusterResponse()
	switch {
	case c.ClusterID == "":
		setClusterError(resp, errcode.BrokerNotAvailable, NoCluster)
	case !c.Image().MetadataVersion().Controllers():
		setClusterError(resp, errcode.UnsupportedVersion,
			"Direct-to-controller communication is not supported with the current MetadataVersion.")
	case !r.MayCluster(acl.Alter):
		setClusterError(resp, errcode.ClusterAuthorizationFailed,
			*errresp.AuthorizationText(errcode.ClusterAuthorizationFailed))
	case req.EndpointType == endpointBroker:
		setClusterError(resp, errcode.MismatchedEndpointType,
			"The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER")
	case req.EndpointType != endpointController:
		setClusterError(resp, errcode.UnsupportedEndpointType,
			fmt.Sprintf("Unsupported endpoint type %d", req.EndpointType))
	default:
		resp.ClusterId = c.ClusterID
		resp.EndpointType = endpointController
		resp.ControllerId = c.raft.Leader().LeaderID
		resp.ClusterAuthorizedOperations = request.OperationsIf(req.IncludeClusterAuthorizedOperations,
			request.ClusterOperations)
		for _, one := range c.Image().Controllers() {
			for _, e := range one.Endpoints {
				if e.Listener == r.Listener {
					resp.Brokers = append(resp.Brokers, message.DescribeClusterBroker{BrokerId: one.ID,
						Host: r.AdvertisedHost(e.Host), Port: int32(e.Port)})
				}
			}
		}
	}
	r.Respond(resp)
}
