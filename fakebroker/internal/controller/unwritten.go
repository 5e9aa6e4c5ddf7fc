package controller

import (
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Unwritten turns the successes in a response into KAFKA_STORAGE_ERROR, because the disk was too full for its records.
// It returns false if the response has no way to say that.
func Unwritten(resp message.Response) bool {
	text := "The disk of the controller is full, nothing was changed. Free some space and try again."
	return outcomes(resp, func(code *int16, msg **string) {
		if *code == 0 {
			*code, *msg = int16(errcode.KafkaStorageError), &text
		}
	})
}

// Unquoted makes a response encodable. An error message that quotes the request can exceed the protocol's limit for a
// string. Like Apache Kafka, Unquoted then fails every entry with UNKNOWN_SERVER_ERROR and no message.
func Unquoted(resp message.Response) {
	long := false
	outcomes(resp, func(_ *int16, msg **string) { long = long || (*msg != nil && len(**msg) > wire.MaxString) })
	if !long {
		return
	}
	outcomes(resp, func(code *int16, msg **string) { *code, *msg = int16(errcode.UnknownServerError), nil })
	if r, ok := resp.(*message.UpdateFeaturesResponse); ok {
		r.Results = nil
	}
}

// outcomes calls f with the error code and message of each entry of a response. It returns false for a type that it
// does not know.
func outcomes(resp message.Response, f func(code *int16, msg **string)) bool {
	switch r := resp.(type) {
	case *message.CreateTopicsResponse:
		for i := range r.Topics {
			t := &r.Topics[i]
			before := t.ErrorCode
			f(&t.ErrorCode, &t.ErrorMessage)
			if t.ErrorCode != before {
				failed := *t
				t.SetDefaults()
				t.Name = failed.Name
				t.ErrorCode = failed.ErrorCode
				t.ErrorMessage = failed.ErrorMessage
			}
		}
	case *message.DeleteTopicsResponse:
		for i := range r.Responses {
			f(&r.Responses[i].ErrorCode, &r.Responses[i].ErrorMessage)
		}
	case *message.CreatePartitionsResponse:
		for i := range r.Results {
			f(&r.Results[i].ErrorCode, &r.Results[i].ErrorMessage)
		}
	case *message.IncrementalAlterConfigsResponse:
		for i := range r.Responses {
			f(&r.Responses[i].ErrorCode, &r.Responses[i].ErrorMessage)
		}
	case *message.AlterConfigsResponse:
		for i := range r.Responses {
			f(&r.Responses[i].ErrorCode, &r.Responses[i].ErrorMessage)
		}
	case *message.UpdateFeaturesResponse:
		f(&r.ErrorCode, &r.ErrorMessage)
	case *message.ElectLeadersResponse:
		for _, t := range r.ReplicaElectionResults {
			for i := range t.PartitionResult {
				f(&t.PartitionResult[i].ErrorCode, &t.PartitionResult[i].ErrorMessage)
			}
		}
	case *message.AlterPartitionReassignmentsResponse:
		for _, t := range r.Responses {
			for i := range t.Partitions {
				f(&t.Partitions[i].ErrorCode, &t.Partitions[i].ErrorMessage)
			}
		}
	case *message.UnregisterBrokerResponse:
		f(&r.ErrorCode, &r.ErrorMessage)
	case *message.CreateAclsResponse:
		for i := range r.Results {
			f(&r.Results[i].ErrorCode, &r.Results[i].ErrorMessage)
		}
	case *message.DeleteAclsResponse:
		for i := range r.FilterResults {
			row := &r.FilterResults[i]
			before := row.ErrorCode
			f(&row.ErrorCode, &row.ErrorMessage)
			if row.ErrorCode != before {
				row.MatchingAcls = nil
			}
		}
	case *message.AlterUserScramCredentialsResponse:
		for i := range r.Results {
			f(&r.Results[i].ErrorCode, &r.Results[i].ErrorMessage)
		}
	case *message.AlterClientQuotasResponse:
		for i := range r.Entries {
			f(&r.Entries[i].ErrorCode, &r.Entries[i].ErrorMessage)
		}
	default:
		return false
	}
	return true
}
