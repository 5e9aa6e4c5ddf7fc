package errresp

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func initProducerId(_ *message.InitProducerIdRequest, f failure) message.Response {
	return &message.InitProducerIdResponse{ErrorCode: f.code, ProducerId: -1, ProducerEpoch: -1,
		OngoingTxnProducerId: -1, OngoingTxnProducerEpoch: -1}
}

func addPartitionsToTxn(req *message.AddPartitionsToTxnRequest, f failure) message.Response {
	resp := message.NewAddPartitionsToTxnResponse()
	if f.version >= 4 {
		resp.ErrorCode = f.code
		return resp
	}
	resp.ResultsByTopicV3AndBelow = TxnPartitionErrors(req.V3AndBelowTopics, f.code)
	return resp
}

func txnOffsetCommit(req *message.TxnOffsetCommitRequest, f failure) message.Response {
	resp := message.NewTxnOffsetCommitResponse()
	for _, topic := range req.Topics {
		t := message.TxnOffsetCommitResponseTopic{Name: topic.Name, TopicId: topic.TopicId}
		for _, part := range topic.Partitions {
			p := message.TxnOffsetCommitResponsePartition{PartitionIndex: part.PartitionIndex,
				ErrorCode: f.code}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func describeTransactions(req *message.DescribeTransactionsRequest, f failure) message.Response {
	resp := message.NewDescribeTransactionsResponse()
	for _, id := range req.TransactionalIds {
		resp.TransactionStates = append(resp.TransactionStates,
			message.DescribeTransactionsResponseTransactionState{TransactionalId: id, ErrorCode: f.code})
	}
	return resp
}

func describeProducers(req *message.DescribeProducersRequest, f failure) message.Response {
	resp := message.NewDescribeProducersResponse()
	for _, topic := range req.Topics {
		t := message.TopicResponse{Name: topic.Name}
		for _, p := range topic.PartitionIndexes {
			t.Partitions = append(t.Partitions, message.PartitionResponse{PartitionIndex: p, ErrorCode: f.code})
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func writeTxnMarkers(req *message.WriteTxnMarkersRequest, f failure) message.Response {
	resp := message.NewWriteTxnMarkersResponse()
	for _, marker := range req.Markers {
		result := message.WritableTxnMarkerResult{ProducerId: marker.ProducerId}
		for _, topic := range marker.Topics {
			t := message.WritableTxnMarkerTopicResult{Name: topic.Name}
			for _, p := range topic.PartitionIndexes {
				t.Partitions = append(t.Partitions,
					message.WritableTxnMarkerPartitionResult{PartitionIndex: p, ErrorCode: f.code})
			}
			result.Topics = append(result.Topics, t)
		}
		resp.Markers = append(resp.Markers, result)
	}
	return resp
}

// TxnPartitionErrors builds the results of AddPartitionsToTxn with the same code for every partition.
func TxnPartitionErrors(topics []message.AddPartitionsToTxnTopic, c int16) []message.AddPartitionsToTxnTopicResult {
	var codes []errcode.Code
	for _, topic := range topics {
		for range topic.Partitions {
			codes = append(codes, errcode.Code(c))
		}
	}
	return TxnPartitionResults(topics, codes)
}

// FencedForOldClient replaces PRODUCER_FENCED by INVALID_PRODUCER_EPOCH, for request versions that do not know the
// former.
func FencedForOldClient(code errcode.Code) errcode.Code {
	if code == errcode.ProducerFenced {
		return errcode.InvalidProducerEpoch
	}
	return code
}

// TxnPartitionResults builds the results of AddPartitionsToTxn from one code for each partition, in the order of the
// request.
func TxnPartitionResults(topics []message.AddPartitionsToTxnTopic,
	codes []errcode.Code) []message.AddPartitionsToTxnTopicResult {
	results := make([]message.AddPartitionsToTxnTopicResult, len(topics))
	for i := range topics {
		results[i].Name = topics[i].Name
		for _, index := range topics[i].Partitions {
			results[i].ResultsByPartition = append(results[i].ResultsByPartition,
				message.AddPartitionsToTxnPartitionResult{PartitionIndex: index, PartitionErrorCode: int16(codes[0])})
			codes = codes[1:]
		}
	}
	return results
}
