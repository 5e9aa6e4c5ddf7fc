package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeUserScramCredentials lists the SCRAM mechanisms and iteration counts of the named users, or of all
// users.
func handleDescribeUserScramCredentials(b *Node, r *request.Request) {
	req := r.Body.(*message.DescribeUserScramCredentialsRequest)
	resp := message.NewDescribeUserScramCredentialsResponse()
	img := b.Image()
	named := make(map[string]int)
	for _, u := range req.Users {
		named[u.Name]++
	}
	if len(req.Users) == 0 {
		for _, k := range img.ScramKeys() {
			if n := len(resp.Results); n == 0 || resp.Results[n-1].User != k.User {
				resp.Results = append(resp.Results, scramOf(img, k.User))
			}
		}
	}
	for _, u := range req.Users {
		name := u.Name
		row := scramOf(img, name)
		switch {
		case named[name] == 0:
			continue // a duplicate that already has its result
		case named[name] > 1:
			row = message.DescribeUserScramCredentialsResult{User: name, ErrorCode: int16(errcode.DuplicateResource),
				ErrorMessage: new("Cannot describe SCRAM credentials for the same user twice in a single request: " + name)}
		case len(row.CredentialInfos) == 0:
			row.ErrorCode, row.ErrorMessage = int16(errcode.ResourceNotFound),
				new("Attempt to describe a user credential that does not exist: "+name)
		}
		named[name] = 0
		resp.Results = append(resp.Results, row)
	}
	r.Respond(resp)
}

func scramOf(img *image.Image, user string) message.DescribeUserScramCredentialsResult {
	row := message.DescribeUserScramCredentialsResult{}
	row.SetDefaults()
	row.User = user
	for _, m := range scram.Mechanisms {
		if c := img.Scram(image.ScramKey{User: user, Mechanism: m}); c != nil {
			row.CredentialInfos = append(row.CredentialInfos,
				message.CredentialInfo{Mechanism: int8(m), Iterations: c.Iterations})
		}
	}
	return row
}
