package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeDescribeCluster lets every client list the brokers, and limits only the authorized operations in the
// response.
func authorizeDescribeCluster(_ *checker, r *request.Request, next func()) {
	amend(r, func(c *message.DescribeClusterResponse) {
		if c.ErrorCode == 0 {
			c.ClusterAuthorizedOperations = clusterOperations(r, c.ClusterAuthorizedOperations)
		}
	})
	next()
}

// clusterOperations reduces the handler's operations on the cluster to those that the client may do. Without DESCRIBE
// there are none.
func clusterOperations(r *request.Request, all int32) int32 {
	requested := all != errresp.OperationsOmitted
	if requested && !r.Authorize(acl.Describe, acl.ClusterType, acl.ClusterName, authorizer.Noted) {
		return 0
	}
	return r.AuthorizedOperations(all, acl.ClusterType, acl.ClusterName)
}

// mayConfigure checks an operation on the configs of a resource, and returns the error code for a denial. Unknown
// resource types pass, and the handler rejects them.
func mayConfigure(r *request.Request, o acl.Operation, t int8, name string) errcode.Code {
	switch config.ResourceType(t) {
	case config.TopicResource:
		if !r.May(o, acl.TopicType, name) {
			return errcode.TopicAuthorizationFailed
		}
	case config.GroupResource:
		if !r.MayGroup(o, name) {
			return errcode.GroupAuthorizationFailed
		}
	case config.BrokerResource, config.BrokerLoggerResource, config.ClientMetricsResource:
		if !r.MayCluster(o) {
			return errcode.ClusterAuthorizationFailed
		}
	}
	return errcode.None
}

func authorizeDescribeConfigs(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeConfigsRequest)
	var rows []message.DescribeConfigsResult
	denied := keep(&req.Resources, func(res *message.DescribeConfigsResource) bool {
		code := mayConfigure(r, acl.DescribeConfigs, res.ResourceType, res.ResourceName)
		if code != errcode.None {
			rows = append(rows, message.DescribeConfigsResult{ErrorCode: int16(code),
				ErrorMessage: errresp.AuthorizationText(code), ResourceType: res.ResourceType, ResourceName: res.ResourceName})
		}
		return code == errcode.None
	})
	amend(r, func(described *message.DescribeConfigsResponse) {
		described.Results = append(described.Results, rows...)
	})
	r.Continue(len(req.Resources), len(denied), next)
}

func authorizeIncrementalAlterConfigs(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.IncrementalAlterConfigsRequest)
	var rows []message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse
	denied := keep(&req.Resources, func(res *message.IncrementalAlterConfigsRequestAlterConfigsResource) bool {
		operation := acl.AlterConfigs
		if c.atController && config.ResourceType(res.ResourceType) == config.BrokerLoggerResource {
			operation = acl.ClusterAction
		}
		code := mayConfigure(r, operation, res.ResourceType, res.ResourceName)
		if code != errcode.None {
			rows = append(rows, message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse{ErrorCode: int16(code),
				ErrorMessage: errresp.AuthorizationText(code),
				ResourceType: res.ResourceType, ResourceName: res.ResourceName})
		}
		return code == errcode.None
	})
	amend(r, func(altered *message.IncrementalAlterConfigsResponse) {
		altered.Responses = append(altered.Responses, rows...)
	})
	r.Continue(len(req.Resources), len(denied), next)
}

func authorizeAlterConfigs(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.AlterConfigsRequest)
	var rows []message.AlterConfigsResponseAlterConfigsResourceResponse
	denied := keep(&req.Resources, func(res *message.AlterConfigsRequestAlterConfigsResource) bool {
		code := mayConfigure(r, acl.AlterConfigs, res.ResourceType, res.ResourceName)
		if code != errcode.None {
			rows = append(rows, message.AlterConfigsResponseAlterConfigsResourceResponse{ErrorCode: int16(code), ErrorMessage: errresp.AuthorizationText(code),
				ResourceType: res.ResourceType, ResourceName: res.ResourceName})
		}
		return code == errcode.None
	})
	amend(r, func(altered *message.AlterConfigsResponse) {
		altered.Responses = append(altered.Responses, rows...)
	})
	r.Continue(len(req.Resources), len(denied), next)
}
