package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The error messages of the ACL APIs on a broker without an authorizer.
const (
	noAuthorizer         = "No Authorizer is configured."
	noAuthorizerOnBroker = "No Authorizer is configured on the broker"
)

// handleDescribeAcls lists the ACLs that match a filter, grouped by resource.
func handleDescribeAcls(b *Node, r *request.Request) {
	req := r.Body.(*message.DescribeAclsRequest)
	resp := message.NewDescribeAclsResponse()
	if !b.Secured {
		resp.ErrorCode, resp.ErrorMessage = int16(errcode.SecurityDisabled), new(noAuthorizerOnBroker)
		r.Respond(resp)
		return
	}
	matches := controller.FilterOf(&message.DeleteAclsFilter{ResourceTypeFilter: req.ResourceTypeFilter, ResourceNameFilter: req.ResourceNameFilter,
		PatternTypeFilter: req.PatternTypeFilter, PrincipalFilter: req.PrincipalFilter, HostFilter: req.HostFilter,
		Operation: req.Operation, PermissionType: req.PermissionType})
	at := make(map[acl.Resource]int)
	for _, a := range b.Image().StoredACLs() {
		if !matches(a.ACL) {
			continue
		}
		i, ok := at[a.Resource]
		if !ok {
			i = len(resp.Resources)
			at[a.Resource] = i
			resp.Resources = append(resp.Resources, message.DescribeAclsResource{ResourceType: int8(a.Type),
				ResourceName: a.Name, PatternType: int8(a.Pattern)})
		}
		resp.Resources[i].Acls = append(resp.Resources[i].Acls, describedACL(a))
	}
	r.Respond(resp)
}

func describedACL(a image.StoredACL) message.AclDescription {
	return message.AclDescription{Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation),
		PermissionType: int8(a.Permission)}
}

func handleChangeAcls(b *Node, r *request.Request) {
	if !b.Secured {
		r.Respond(errresp.ForController(r.Body, r.Version, errcode.SecurityDisabled, new(noAuthorizer)))
		return
	}
	handleByController(b, r)
}
