package errresp

import (
	"reflect"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// failedShareResponse is For for the requests of share groups, streams groups and telemetry.
func failedShareResponse(body message.Request, version int16, code errcode.Code) message.Response {
	resp := body.NewResponse()
	in, out := reflect.ValueOf(body).Elem(), reflect.ValueOf(resp).Elem()
	switch req := body.(type) {
	case *message.ShareFetchRequest, *message.ShareAcknowledgeRequest, *message.AlterShareGroupOffsetsRequest, *message.DeleteShareGroupOffsetsRequest,
		*message.StreamsGroupHeartbeatRequest, *message.StreamsGroupTopologyDescriptionUpdateRequest,
		*message.GetTelemetrySubscriptionsRequest, *message.PushTelemetryRequest:
		out.FieldByName("ErrorCode").SetInt(int64(code))
	case *message.StreamsGroupDescribeRequest:
		resp := resp.(*message.StreamsGroupDescribeResponse)
		for _, id := range req.GroupIds {
			resp.Groups = append(resp.Groups, message.StreamsGroupDescribeResponseDescribedGroup{GroupId: id, ErrorCode: int16(code)})
		}
	case *message.DescribeShareGroupOffsetsRequest:
		resp := resp.(*message.DescribeShareGroupOffsetsResponse)
		for _, g := range req.Groups {
			resp.Groups = append(resp.Groups, message.DescribeShareGroupOffsetsResponseGroup{GroupId: g.GroupId, ErrorCode: int16(code)})
		}
	case *message.InitializeShareGroupStateRequest, *message.ReadShareGroupStateRequest, *message.WriteShareGroupStateRequest,
		*message.DeleteShareGroupStateRequest, *message.ReadShareGroupStateSummaryRequest: // five types of one shape
		rowForEach(in.FieldByName("Topics"), out.FieldByName("Results"), "TopicId", func(in, out reflect.Value) {
			rowForEach(in.FieldByName("Partitions"), out.FieldByName("Partitions"), "Partition", func(_, out reflect.Value) {
				out.FieldByName("ErrorCode").SetInt(int64(code))
			})
		})
	default:
		return nil
	}
	return resp
}

// rowForEach gives a list of an answer one row for each row of the request, with the same key.
func rowForEach(in, out reflect.Value, key string, fill func(in, out reflect.Value)) {
	out.Set(reflect.MakeSlice(out.Type(), in.Len(), in.Len()))
	for i := range in.Len() {
		out.Index(i).FieldByName(key).Set(in.Index(i).FieldByName(key))
		fill(in.Index(i), out.Index(i))
	}
}
