package errresp

import (
	"reflect"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// For returns the response to a client's request that failed as a whole. It is nil if the response has no place for an
// error code: a fault rule or a failed login then closes the connection.
func For(req message.Request, version int16, code errcode.Code) message.Response {
	if resp := clientAPIs.build(req, failure{version: version, code: int16(code)}); resp != nil {
		return resp
	}
	if resp := ForGroup(req, version, code); resp != nil {
		return resp
	}
	return ForController(req, version, code, nil)
}

// For looks in clientAPIs first, then in groupAPIs, and then in controllerAPIs.
var clientAPIs = table{
	wire.KeyApiVersions:               topLevelCode,
	wire.KeySaslHandshake:             topLevelCode,
	wire.KeyDescribeCluster:           standardText,
	wire.KeyMetadata:                  of(metadata),
	wire.KeyDescribeConfigs:           of(describeConfigs),
	wire.KeyDescribeTopicPartitions:   of(describeTopicPartitions),
	wire.KeyGetTelemetrySubscriptions: topLevelCode,
	wire.KeyPushTelemetry:             topLevelCode,

	wire.KeyInitProducerId:       of(initProducerId),
	wire.KeyAddPartitionsToTxn:   of(addPartitionsToTxn),
	wire.KeyAddOffsetsToTxn:      topLevelCode,
	wire.KeyEndTxn:               topLevelCode,
	wire.KeyTxnOffsetCommit:      of(txnOffsetCommit),
	wire.KeyListTransactions:     topLevelCode,
	wire.KeyDescribeTransactions: of(describeTransactions),
	wire.KeyDescribeProducers:    of(describeProducers),
	wire.KeyWriteTxnMarkers:      of(writeTxnMarkers),

	wire.KeyShareFetch:                 topLevelCode,
	wire.KeyShareAcknowledge:           topLevelCode,
	wire.KeyDescribeShareGroupOffsets:  of(describeShareGroupOffsets),
	wire.KeyAlterShareGroupOffsets:     topLevelCode,
	wire.KeyDeleteShareGroupOffsets:    topLevelCode,
	wire.KeyInitializeShareGroupState:  shareState,
	wire.KeyReadShareGroupState:        shareState,
	wire.KeyWriteShareGroupState:       shareState,
	wire.KeyDeleteShareGroupState:      shareState,
	wire.KeyReadShareGroupStateSummary: shareState,

	wire.KeyStreamsGroupHeartbeat: topLevelCode,
	wire.KeyStreamsGroupDescribe:  of(streamsGroupDescribeBare),
}

// A failure is the error to put into a response of one version.
type failure struct {
	version int16
	code    int16
	text    *string // nil for no message
}

// A builder makes the error response of one API.
type builder func(message.Request, failure) message.Response

type table map[wire.Key]builder

func (t table) build(req message.Request, f failure) message.Response {
	if build := t[req.Key()]; build != nil {
		return build(req, f)
	}
	return nil
}

// of adapts a function for one request type to a builder.
func of[R message.Request](build func(R, failure) message.Response) builder {
	return func(req message.Request, f failure) message.Response { return build(req.(R), f) }
}

// topLevelCode sets the ErrorCode field of an empty response. It returns nil if the response has no such field.
func topLevelCode(req message.Request, f failure) message.Response {
	resp := req.NewResponse()
	code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode")
	if !code.IsValid() {
		return nil
	}
	code.SetInt(int64(f.code))
	return resp
}

// topLevelError is topLevelCode that also sets ErrorMessage, if the response has that field.
func topLevelError(req message.Request, f failure) message.Response {
	resp := topLevelCode(req, f)
	if resp == nil {
		return nil
	}
	if text := reflect.ValueOf(resp).Elem().FieldByName("ErrorMessage"); text.IsValid() {
		text.Set(reflect.ValueOf(f.text))
	}
	return resp
}

// standardText is topLevelError with Kafka's standard message for the code.
func standardText(req message.Request, f failure) message.Response {
	f.text = new(errcode.Code(f.code).Text())
	return topLevelError(req, f)
}

func metadata(req *message.MetadataRequest, f failure) message.Response {
	resp := message.NewMetadataResponse()
	for _, topic := range req.Topics {
		t := message.MetadataResponseTopic{ErrorCode: f.code, Name: topic.Name, TopicId: topic.TopicId,
			TopicAuthorizedOperations: OperationsOmitted}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func describeTopicPartitions(req *message.DescribeTopicPartitionsRequest, f failure) message.Response {
	resp := message.NewDescribeTopicPartitionsResponse()
	for _, topic := range req.Topics {
		resp.Topics = append(resp.Topics, message.DescribeTopicPartitionsResponseTopic{ErrorCode: f.code,
			Name: &topic.Name, TopicAuthorizedOperations: OperationsOmitted})
	}
	return resp
}

func describeConfigs(req *message.DescribeConfigsRequest, f failure) message.Response {
	resp := message.NewDescribeConfigsResponse()
	for _, res := range req.Resources {
		resp.Results = append(resp.Results, message.DescribeConfigsResult{ErrorCode: f.code,
			ResourceType: res.ResourceType, ResourceName: res.ResourceName})
	}
	return resp
}

// AuthorizationText returns Kafka's message for an authorization error, or the name of any other code.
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

// OperationsOmitted is the value of an AuthorizedOperations field that the client did not request.
const OperationsOmitted int32 = -1 << 31
