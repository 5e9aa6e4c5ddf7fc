package errresp

import (
	"reflect"

	"github.com/ottla-kafka/ottla/wire/message"
)

func describeShareGroupOffsets(req *message.DescribeShareGroupOffsetsRequest, f failure) message.Response {
	resp := message.NewDescribeShareGroupOffsetsResponse()
	for _, g := range req.Groups {
		resp.Groups = append(resp.Groups, message.DescribeShareGroupOffsetsResponseGroup{GroupId: g.GroupId,
			ErrorCode: f.code})
	}
	return resp
}

// streamsGroupDescribeBare is streamsGroupDescribe with zero values in place of the defaults.
func streamsGroupDescribeBare(req *message.StreamsGroupDescribeRequest, f failure) message.Response {
	resp := message.NewStreamsGroupDescribeResponse()
	for _, id := range req.GroupIds {
		resp.Groups = append(resp.Groups, message.StreamsGroupDescribeResponseDescribedGroup{GroupId: id,
			ErrorCode: f.code})
	}
	return resp
}

// shareState serves the five APIs of the share coordinator. Their messages have different types of the same shape.
func shareState(req message.Request, f failure) message.Response {
	resp := req.NewResponse()
	in, out := reflect.ValueOf(req).Elem(), reflect.ValueOf(resp).Elem()
	rowForEach(in.FieldByName("Topics"), out.FieldByName("Results"), "TopicId", func(in, out reflect.Value) {
		rowForEach(in.FieldByName("Partitions"), out.FieldByName("Partitions"), "Partition", func(_, out reflect.Value) {
			out.FieldByName("ErrorCode").SetInt(int64(f.code))
		})
	})
	return resp
}

// rowForEach gives the response list out one element for each element of the request list in, and copies the field key.
func rowForEach(in, out reflect.Value, key string, fill func(in, out reflect.Value)) {
	out.Set(reflect.MakeSlice(out.Type(), in.Len(), in.Len()))
	for i := range in.Len() {
		out.Index(i).FieldByName(key).Set(in.Index(i).FieldByName(key))
		fill(in.Index(i), out.Index(i))
	}
}
