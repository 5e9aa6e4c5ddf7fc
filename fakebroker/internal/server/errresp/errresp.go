package errresp

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// For is an answer that has code wherever the request asked for something; nil for APIs without such a form.
func For(body message.Request, version int16, code errcode.Code) message.Response {
	c := int16(code)
	switch req := body.(type) {
	case *message.MetadataRequest:
		resp := message.NewMetadataResponse()
		for i := range req.Topics {
			t := message.MetadataResponseTopic{ErrorCode: c, Name: req.Topics[i].Name, TopicId: req.Topics[i].TopicId}
			resp.Topics = append(resp.Topics, t)
		}
		return resp
	case *message.InitProducerIdRequest:
		return &message.InitProducerIdResponse{ErrorCode: c, ProducerId: -1, ProducerEpoch: -1, OngoingTxnProducerId: -1, OngoingTxnProducerEpoch: -1}
	case *message.CreateTopicsRequest, *message.DeleteTopicsRequest, *message.CreatePartitionsRequest:
		return ForController(req, version, code, nil)
	case *message.SaslHandshakeRequest:
		return &message.SaslHandshakeResponse{ErrorCode: c}
	case *message.DescribeClusterRequest:
		resp := message.NewDescribeClusterResponse()
		resp.ErrorCode, resp.ErrorMessage = c, new(code.Text())
		return resp
	case *message.ApiVersionsRequest:
		resp := message.NewApiVersionsResponse()
		resp.ErrorCode = c
		return resp
	case *message.DescribeConfigsRequest:
		resp := message.NewDescribeConfigsResponse()
		for i := range req.Resources {
			resp.Results = append(resp.Results, message.DescribeConfigsResult{ErrorCode: c, ResourceType: req.Resources[i].ResourceType, ResourceName: req.Resources[i].ResourceName})
		}
		return resp
	}
	if resp := failedTransactionResponse(body, version, code); resp != nil {
		return resp
	}
	if resp := failedShareResponse(body, version, code); resp != nil {
		return resp
	}
	return ForGroup(body, version, code)
}

// AuthorizationText is Apache Kafka's text for a permission that is missing.
func AuthorizationText(code errcode.Code) *string {
	switch code {
	case errcode.TopicAuthorizationFailed:
		return new("Topic authorization failed.")
	case errcode.GroupAuthorizationFailed:
		return new("Group authorization failed.")
	case errcode.ClusterAuthorizationFailed:
		return new("Cluster authorization failed.")
	case errcode.TransactionalIdAuthorizationFailed:
		return new("Transactional Id authorization failed.")
	}
	return new(code.Name())
}

// Authorized operations are bit sets of AclOperation codes. Handlers answer with everything that a resource supports; with an
// authorizer, the API's gate leaves what the client may do.
const OperationsOmitted int32 = -1 << 31 // the client did not ask
