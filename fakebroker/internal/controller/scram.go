package controller

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/scram"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// alterScram sets and removes SCRAM credentials. A user who is named twice, even for two mechanisms, gets an error and
// no change.
func (c *Controller) alterScram(v View, r *message.AlterUserScramCredentialsRequest) Result {
	named := make(map[string]int)
	for i := range r.Deletions {
		named[r.Deletions[i].Name]++
	}
	for i := range r.Upsertions {
		named[r.Upsertions[i].Name]++
	}
	failed := make(map[string]apiError)
	check := func(k image.ScramKey, more func() apiError) {
		err := checkScramKey(v.Image, k)
		switch {
		case named[k.User] > 1:
			err = refuse(errcode.DuplicateResource, "A user credential cannot be altered twice in the same request")
		case !err.failed():
			err = more()
		}
		if _, already := failed[k.User]; err.failed() && !already {
			failed[k.User] = err
		}
	}
	for i := range r.Deletions {
		k := image.ScramKey{User: r.Deletions[i].Name, Mechanism: scram.Mechanism(r.Deletions[i].Mechanism)}
		check(k, func() apiError {
			if v.Image.Scram(k) == nil {
				return refuse(errcode.ResourceNotFound, "Attempt to delete a user credential that does not exist")
			}
			return apiError{}
		})
	}
	for i := range r.Upsertions {
		u := &r.Upsertions[i]
		check(image.ScramKey{User: u.Name, Mechanism: scram.Mechanism(u.Mechanism)}, func() apiError {
			switch {
			case u.Iterations < scram.LeastIterations:
				return refuse(errcode.UnacceptableCredential, "Too few iterations")
			case u.Iterations > scram.MostIterations:
				return refuse(errcode.UnacceptableCredential, "Too many iterations")
			}
			return apiError{}
		})
	}
	return scramResult(r, failed)
}

func checkScramKey(i *image.Image, k image.ScramKey) apiError {
	switch {
	case !i.MetadataVersion().Scram():
		return refuse(errcode.UnsupportedVersion, "The current metadata.version does not support SCRAM")
	case k.User == "":
		return refuse(errcode.UnacceptableCredential, "Username must not be empty")
	case !k.Mechanism.Known():
		return refuse(errcode.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return apiError{}
}

// scramResult is one row for each user, and the records of those that did not fail.
func scramResult(r *message.AlterUserScramCredentialsRequest, failed map[string]apiError) Result {
	var records []image.Record
	rows := make(map[string]message.AlterUserScramCredentialsResult)
	note := func(user string) (ok bool) {
		err := failed[user]
		rows[user] = message.AlterUserScramCredentialsResult{User: user, ErrorCode: int16(err.code), ErrorMessage: err.message}
		return !err.failed()
	}
	for i := range r.Deletions {
		if d := &r.Deletions[i]; note(d.Name) {
			records = append(records, image.Record{Record: &logrecord.RemoveUserScramCredentialRecord{Name: d.Name, Mechanism: d.Mechanism}})
		}
	}
	for i := range r.Upsertions {
		if u := &r.Upsertions[i]; note(u.Name) {
			k := image.ScramKey{User: u.Name, Mechanism: scram.Mechanism(u.Mechanism)}
			records = append(records, image.ScramRecord(k, k.Mechanism.New(u.Salt, u.SaltedPassword, u.Iterations)))
		}
	}
	resp := message.NewAlterUserScramCredentialsResponse()
	for _, user := range slices.Sorted(maps.Keys(rows)) {
		resp.Results = append(resp.Results, rows[user])
	}
	return Result{Records: records, Response: resp}
}
