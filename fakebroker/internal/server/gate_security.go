package server

import (
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// gateAlterACLs: the right to change rules is the right to everything.
func gateAlterACLs(_ *base, r *Request, next func()) {
	if r.mayCluster(acl.Alter) {
		next()
		return
	}
	r.Respond(failedACLs(r.Body, errcode.ClusterAuthorizationFailed, refusalText(errcode.ClusterAuthorizationFailed)))
}

func gateAlterScram(_ *base, r *Request, next func()) {
	if r.mayCluster(acl.Alter) {
		next()
		return
	}
	code := errcode.ClusterAuthorizationFailed
	r.Respond(failedScram(r.Body.(*message.AlterUserScramCredentialsRequest), code, refusalText(code)))
}

func gateDescribeScram(_ *base, r *Request, next func()) {
	if r.mayCluster(acl.Describe) {
		next()
		return
	}
	req, resp := r.Body.(*message.DescribeUserScramCredentialsRequest), message.NewDescribeUserScramCredentialsResponse()
	resp.ErrorCode, resp.ErrorMessage = int16(errcode.ClusterAuthorizationFailed), refusalText(errcode.ClusterAuthorizationFailed)
	for i := range req.Users {
		resp.Results = append(resp.Results, message.DescribeUserScramCredentialsResult{User: req.Users[i].Name, ErrorCode: int16(errcode.ClusterAuthorizationFailed)})
	}
	r.Respond(resp)
}

func gateAlterClientQuotas(_ *base, r *Request, next func()) {
	if r.mayCluster(acl.AlterConfigs) {
		next()
		return
	}
	r.Respond(failedQuotas(r.Body.(*message.AlterClientQuotasRequest), errcode.ClusterAuthorizationFailed))
}
