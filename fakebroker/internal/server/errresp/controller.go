package errresp

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ForController returns the response to a request about the cluster that failed as a whole, such as one that a
// controller rejects. text may be nil. The result is nil if the response has no place for an error code.
func ForController(req message.Request, version int16, code errcode.Code, text *string) message.Response {
	f := failure{version: version, code: int16(code), text: text}
	if build := controllerAPIs[req.Key()]; build != nil {
		return build(req, f)
	}
	return topLevelError(req, f)
}

// controllerAPIs are the exceptions to topLevelError: Kafka repeats the code for each item that these requests name.
var controllerAPIs = table{
	wire.KeyCreateTopics:                of(createTopics),
	wire.KeyDeleteTopics:                of(deleteTopics),
	wire.KeyCreatePartitions:            of(createPartitions),
	wire.KeyIncrementalAlterConfigs:     of(incrementalAlterConfigs),
	wire.KeyAlterConfigs:                of(alterConfigs),
	wire.KeyCreateAcls:                  of(createAcls),
	wire.KeyDeleteAcls:                  of(deleteAcls),
	wire.KeyAlterClientQuotas:           of(alterClientQuotas),
	wire.KeyAlterUserScramCredentials:   of(alterUserScramCredentials),
	wire.KeyAlterPartitionReassignments: of(alterPartitionReassignments),
	wire.KeyListPartitionReassignments:  of(listPartitionReassignments),
	wire.KeyElectLeaders:                of(electLeaders),
	wire.KeyAlterReplicaLogDirs:         of(alterReplicaLogDirs),

	wire.KeyControllerRegistration: standardText,
}

func createTopics(req *message.CreateTopicsRequest, f failure) message.Response {
	resp := message.NewCreateTopicsResponse()
	for _, topic := range req.Topics {
		t := message.CreatableTopicResult{}
		t.SetDefaults()
		t.Name = topic.Name
		t.ErrorCode = f.code
		t.ErrorMessage = f.text
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func deleteTopics(req *message.DeleteTopicsRequest, f failure) message.Response {
	resp := message.NewDeleteTopicsResponse()
	for _, name := range req.TopicNames {
		resp.Responses = append(resp.Responses, message.DeletableTopicResult{Name: &name, ErrorCode: f.code})
	}
	for _, t := range req.Topics {
		resp.Responses = append(resp.Responses,
			message.DeletableTopicResult{Name: t.Name, TopicId: t.TopicId, ErrorCode: f.code})
	}
	return resp
}

func createPartitions(req *message.CreatePartitionsRequest, f failure) message.Response {
	resp := message.NewCreatePartitionsResponse()
	for _, t := range req.Topics {
		resp.Results = append(resp.Results, message.CreatePartitionsTopicResult{Name: t.Name,
			ErrorCode: f.code, ErrorMessage: f.text})
	}
	return resp
}

func incrementalAlterConfigs(req *message.IncrementalAlterConfigsRequest, f failure) message.Response {
	resp := message.NewIncrementalAlterConfigsResponse()
	for _, res := range req.Resources {
		resp.Responses = append(resp.Responses, message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse{
			ErrorCode: f.code, ErrorMessage: f.text, ResourceType: res.ResourceType,
			ResourceName: res.ResourceName})
	}
	return resp
}

func alterConfigs(req *message.AlterConfigsRequest, f failure) message.Response {
	resp := message.NewAlterConfigsResponse()
	for _, res := range req.Resources {
		resp.Responses = append(resp.Responses, message.AlterConfigsResponseAlterConfigsResourceResponse{
			ErrorCode: f.code, ErrorMessage: f.text, ResourceType: res.ResourceType,
			ResourceName: res.ResourceName})
	}
	return resp
}

func listPartitionReassignments(req *message.ListPartitionReassignmentsRequest, f failure) message.Response {
	resp := message.NewListPartitionReassignmentsResponse()
	resp.ErrorCode, resp.ErrorMessage = f.code, f.text
	for _, topic := range req.Topics {
		t := message.OngoingTopicReassignment{Name: topic.Name}
		for _, p := range topic.PartitionIndexes {
			t.Partitions = append(t.Partitions, message.OngoingPartitionReassignment{PartitionIndex: p})
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func electLeaders(req *message.ElectLeadersRequest, f failure) message.Response {
	resp := message.NewElectLeadersResponse()
	if f.version > 0 {
		resp.ErrorCode = f.code
	}
	for _, tp := range req.TopicPartitions {
		t := message.ReplicaElectionResult{Topic: tp.Topic}
		for _, p := range tp.Partitions {
			t.PartitionResult = append(t.PartitionResult,
				message.ElectLeadersResponsePartitionResult{PartitionId: p, ErrorCode: f.code, ErrorMessage: f.text})
		}
		resp.ReplicaElectionResults = append(resp.ReplicaElectionResults, t)
	}
	return resp
}

func createAcls(req *message.CreateAclsRequest, f failure) message.Response {
	resp := message.NewCreateAclsResponse()
	for range req.Creations {
		resp.Results = append(resp.Results, message.AclCreationResult{ErrorCode: f.code, ErrorMessage: f.text})
	}
	return resp
}

func deleteAcls(req *message.DeleteAclsRequest, f failure) message.Response {
	resp := message.NewDeleteAclsResponse()
	for range req.Filters {
		result := message.DeleteAclsFilterResult{ErrorCode: f.code, ErrorMessage: f.text}
		resp.FilterResults = append(resp.FilterResults, result)
	}
	return resp
}

func alterPartitionReassignments(req *message.AlterPartitionReassignmentsRequest, f failure) message.Response {
	resp := message.NewAlterPartitionReassignmentsResponse()
	resp.ErrorCode, resp.ErrorMessage = f.code, f.text
	for _, topic := range req.Topics {
		t := message.ReassignableTopicResponse{Name: topic.Name}
		for _, p := range topic.Partitions {
			t.Partitions = append(t.Partitions, message.ReassignablePartitionResponse{PartitionIndex: p.PartitionIndex,
				ErrorCode: f.code, ErrorMessage: f.text})
		}
		resp.Responses = append(resp.Responses, t)
	}
	return resp
}

func alterClientQuotas(req *message.AlterClientQuotasRequest, f failure) message.Response {
	resp := message.NewAlterClientQuotasResponse()
	for _, e := range req.Entries {
		row := message.AlterClientQuotasResponseEntryData{ErrorCode: f.code,
			ErrorMessage: new(errcode.Code(f.code).Text())}
		for _, part := range e.Entity {
			row.Entity = append(row.Entity, message.AlterClientQuotasResponseEntityData{EntityType: part.EntityType,
				EntityName: part.EntityName})
		}
		resp.Entries = append(resp.Entries, row)
	}
	return resp
}

func alterUserScramCredentials(req *message.AlterUserScramCredentialsRequest, f failure) message.Response {
	users := make(map[string]bool)
	for _, d := range req.Deletions {
		users[d.Name] = true
	}
	for _, u := range req.Upsertions {
		users[u.Name] = true
	}
	resp := message.NewAlterUserScramCredentialsResponse()
	for _, user := range slices.Sorted(maps.Keys(users)) {
		resp.Results = append(resp.Results, message.AlterUserScramCredentialsResult{User: user, ErrorCode: f.code,
			ErrorMessage: f.text})
	}
	return resp
}

func alterReplicaLogDirs(req *message.AlterReplicaLogDirsRequest, f failure) message.Response {
	resp := message.NewAlterReplicaLogDirsResponse()
	for _, dir := range req.Dirs {
		for _, topic := range dir.Topics {
			t := message.AlterReplicaLogDirTopicResult{TopicName: topic.Name}
			for _, p := range topic.Partitions {
				t.Partitions = append(t.Partitions,
					message.AlterReplicaLogDirPartitionResult{PartitionIndex: p, ErrorCode: f.code})
			}
			resp.Results = append(resp.Results, t)
		}
	}
	return resp
}
