package errresp

import (
	"maps"
	"reflect"
	"slices"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ForController answers a request to a controller that failed as a whole, with the code where Apache Kafka has it: at the top of the
// response, at each thing that the request names, or both. nil for requests that controllers do not answer.
func ForController(req message.Request, version int16, code errcode.Code, text *string) message.Response {
	c := int16(code)
	switch req := req.(type) {
	case *message.CreateTopicsRequest:
		resp := message.NewCreateTopicsResponse()
		for i := range req.Topics {
			t := message.CreatableTopicResult{}
			t.SetDefaults()
			t.Name, t.ErrorCode, t.ErrorMessage = req.Topics[i].Name, c, text
			resp.Topics = append(resp.Topics, t)
		}
		return resp
	case *message.DeleteTopicsRequest:
		resp := message.NewDeleteTopicsResponse()
		for _, name := range req.TopicNames {
			resp.Responses = append(resp.Responses, message.DeletableTopicResult{Name: &name, ErrorCode: c})
		}
		for i := range req.Topics {
			resp.Responses = append(resp.Responses, message.DeletableTopicResult{Name: req.Topics[i].Name, TopicId: req.Topics[i].TopicId, ErrorCode: c})
		}
		return resp
	case *message.CreatePartitionsRequest:
		resp := message.NewCreatePartitionsResponse()
		for i := range req.Topics {
			resp.Results = append(resp.Results, message.CreatePartitionsTopicResult{Name: req.Topics[i].Name, ErrorCode: c, ErrorMessage: text})
		}
		return resp
	case *message.IncrementalAlterConfigsRequest:
		resp := message.NewIncrementalAlterConfigsResponse()
		for i := range req.Resources {
			resp.Responses = append(resp.Responses, message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse{
				ErrorCode: c, ErrorMessage: text, ResourceType: req.Resources[i].ResourceType, ResourceName: req.Resources[i].ResourceName})
		}
		return resp
	case *message.AlterConfigsRequest:
		resp := message.NewAlterConfigsResponse()
		for i := range req.Resources {
			resp.Responses = append(resp.Responses, message.AlterConfigsResponseAlterConfigsResourceResponse{
				ErrorCode: c, ErrorMessage: text, ResourceType: req.Resources[i].ResourceType, ResourceName: req.Resources[i].ResourceName})
		}
		return resp
	case *message.CreateAclsRequest, *message.DeleteAclsRequest:
		return failedACLs(req, code, text)
	case *message.AlterClientQuotasRequest:
		return failedQuotas(req, code)
	case *message.AlterUserScramCredentialsRequest:
		return failedScram(req, code, text)
	case *message.AlterPartitionReassignmentsRequest:
		resp := message.NewAlterPartitionReassignmentsResponse()
		resp.ErrorCode, resp.ErrorMessage, resp.Responses = c, text, failedReassignments(req, code, text)
		return resp
	case *message.ElectLeadersRequest:
		resp := message.NewElectLeadersResponse()
		if version > 0 {
			resp.ErrorCode = c
		}
		for i := range req.TopicPartitions {
			t := message.ReplicaElectionResult{Topic: req.TopicPartitions[i].Topic}
			for _, p := range req.TopicPartitions[i].Partitions {
				t.PartitionResult = append(t.PartitionResult, message.ElectLeadersResponsePartitionResult{PartitionId: p, ErrorCode: c, ErrorMessage: text})
			}
			resp.ReplicaElectionResults = append(resp.ReplicaElectionResults, t)
		}
		return resp
	case *message.AlterReplicaLogDirsRequest:
		return refusedLogDirs(req, code)
	case *message.ControllerRegistrationRequest:
		return failedAtTheTop(req, code, new(code.Text()))
	case *message.ListPartitionReassignmentsRequest:
		resp := message.NewListPartitionReassignmentsResponse()
		resp.ErrorCode, resp.ErrorMessage = c, text
		for i := range req.Topics {
			t := message.OngoingTopicReassignment{Name: req.Topics[i].Name}
			for _, p := range req.Topics[i].PartitionIndexes {
				t.Partitions = append(t.Partitions, message.OngoingPartitionReassignment{PartitionIndex: p})
			}
			resp.Topics = append(resp.Topics, t)
		}
		return resp
	}
	return failedAtTheTop(req, code, text)
}

// failedAtTheTop is for responses that have an error code of their own: those between nodes, and most about the cluster.
func failedAtTheTop(req message.Request, code errcode.Code, text *string) message.Response {
	resp := req.NewResponse()
	top := reflect.ValueOf(resp).Elem()
	field := top.FieldByName("ErrorCode")
	if !field.IsValid() {
		return nil
	}
	field.SetInt(int64(code))
	if message := top.FieldByName("ErrorMessage"); message.IsValid() {
		message.Set(reflect.ValueOf(text))
	}
	return resp
}

func failedReassignments(req *message.AlterPartitionReassignmentsRequest, code errcode.Code, text *string) (all []message.ReassignableTopicResponse) {
	for i := range req.Topics {
		t := message.ReassignableTopicResponse{Name: req.Topics[i].Name}
		for _, p := range req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, message.ReassignablePartitionResponse{PartitionIndex: p.PartitionIndex, ErrorCode: int16(code), ErrorMessage: text})
		}
		all = append(all, t)
	}
	return all
}

// failedACLs answers each rule, or filter, of a request with the same error.
func failedACLs(body message.Request, code errcode.Code, text *string) message.Response {
	if req, ok := body.(*message.CreateAclsRequest); ok {
		resp := message.NewCreateAclsResponse()
		for range req.Creations {
			resp.Results = append(resp.Results, message.AclCreationResult{ErrorCode: int16(code), ErrorMessage: text})
		}
		return resp
	}
	resp := message.NewDeleteAclsResponse()
	for range body.(*message.DeleteAclsRequest).Filters {
		resp.FilterResults = append(resp.FilterResults, message.DeleteAclsFilterResult{ErrorCode: int16(code), ErrorMessage: text})
	}
	return resp
}

func failedQuotas(req *message.AlterClientQuotasRequest, code errcode.Code) message.Response {
	resp := message.NewAlterClientQuotasResponse()
	for i := range req.Entries {
		row := message.AlterClientQuotasResponseEntryData{ErrorCode: int16(code), ErrorMessage: new(code.Text())}
		for _, part := range req.Entries[i].Entity {
			row.Entity = append(row.Entity, message.AlterClientQuotasResponseEntityData{EntityType: part.EntityType, EntityName: part.EntityName})
		}
		resp.Entries = append(resp.Entries, row)
	}
	return resp
}

func failedScram(req *message.AlterUserScramCredentialsRequest, code errcode.Code, text *string) message.Response {
	users := make(map[string]bool)
	for i := range req.Deletions {
		users[req.Deletions[i].Name] = true
	}
	for i := range req.Upsertions {
		users[req.Upsertions[i].Name] = true
	}
	resp := message.NewAlterUserScramCredentialsResponse()
	for _, user := range slices.Sorted(maps.Keys(users)) {
		resp.Results = append(resp.Results, message.AlterUserScramCredentialsResult{User: user, ErrorCode: int16(code), ErrorMessage: text})
	}
	return resp
}

func refusedLogDirs(req *message.AlterReplicaLogDirsRequest, code errcode.Code) *message.AlterReplicaLogDirsResponse {
	resp := message.NewAlterReplicaLogDirsResponse()
	for i := range req.Dirs {
		for j := range req.Dirs[i].Topics {
			t := message.AlterReplicaLogDirTopicResult{TopicName: req.Dirs[i].Topics[j].Name}
			for _, p := range req.Dirs[i].Topics[j].Partitions {
				t.Partitions = append(t.Partitions, message.AlterReplicaLogDirPartitionResult{PartitionIndex: p, ErrorCode: int16(code)})
			}
			resp.Results = append(resp.Results, t)
		}
	}
	return resp
}
