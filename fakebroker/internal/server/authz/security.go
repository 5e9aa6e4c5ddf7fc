package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func authorizeDescribeScram(_ *checker, r *request.Request, next func()) {
	if r.MayCluster(acl.Describe) {
		next()
		return
	}
	req, resp := r.Body.(*message.DescribeUserScramCredentialsRequest),
		message.NewDescribeUserScramCredentialsResponse()
	resp.ErrorCode, resp.ErrorMessage = int16(errcode.ClusterAuthorizationFailed),
		errresp.AuthorizationText(errcode.ClusterAuthorizationFailed)
	for _, u := range req.Users {
		resp.Results = append(resp.Results, message.DescribeUserScramCredentialsResult{User: u.Name,
			ErrorCode: int16(errcode.ClusterAuthorizationFailed)})
	}
	r.Respond(resp)
}
