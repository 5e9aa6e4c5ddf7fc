package errresp

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// failedTransactionResponse is the answer to a request about transactions that failed as a whole; nil for other APIs.
func failedTransactionResponse(body message.Request, version int16, code errcode.Code) message.Response {
	c := int16(code)
	switch req := body.(type) {
	case *message.AddPartitionsToTxnRequest:
		resp := message.NewAddPartitionsToTxnResponse()
		if version >= 4 {
			resp.ErrorCode = c
			return resp
		}
		resp.ResultsByTopicV3AndBelow = TxnPartitionErrors(req.V3AndBelowTopics, c)
		return resp
	case *message.AddOffsetsToTxnRequest:
		return &message.AddOffsetsToTxnResponse{ErrorCode: c}
	case *message.EndTxnRequest:
		resp := message.NewEndTxnResponse()
		resp.ErrorCode = c
		return resp
	case *message.TxnOffsetCommitRequest:
		resp := message.NewTxnOffsetCommitResponse()
		for i := range req.Topics {
			t := message.TxnOffsetCommitResponseTopic{Name: req.Topics[i].Name, TopicId: req.Topics[i].TopicId}
			for j := range req.Topics[i].Partitions {
				p := message.TxnOffsetCommitResponsePartition{PartitionIndex: req.Topics[i].Partitions[j].PartitionIndex, ErrorCode: c}
				t.Partitions = append(t.Partitions, p)
			}
			resp.Topics = append(resp.Topics, t)
		}
		return resp
	case *message.ListTransactionsRequest:
		return &message.ListTransactionsResponse{ErrorCode: c}
	case *message.DescribeTransactionsRequest:
		resp := message.NewDescribeTransactionsResponse()
		for _, id := range req.TransactionalIds {
			resp.TransactionStates = append(resp.TransactionStates, message.DescribeTransactionsResponseTransactionState{TransactionalId: id, ErrorCode: c})
		}
		return resp
	}
	return nil
}

func TxnPartitionErrors(topics []message.AddPartitionsToTxnTopic, c int16) []message.AddPartitionsToTxnTopicResult {
	var results []message.AddPartitionsToTxnTopicResult
	for i := range topics {
		t := message.AddPartitionsToTxnTopicResult{Name: topics[i].Name}
		for _, p := range topics[i].Partitions {
			t.ResultsByPartition = append(t.ResultsByPartition, message.AddPartitionsToTxnPartitionResult{PartitionIndex: p, PartitionErrorCode: c})
		}
		results = append(results, t)
	}
	return results
}

// FencedForOldClient is what clients are told that do not know PRODUCER_FENCED (KIP-360 brought it).
func FencedForOldClient(code errcode.Code) errcode.Code {
	if code == errcode.ProducerFenced {
		return errcode.InvalidProducerEpoch
	}
	return code
}

// TxnPartitionResults puts codes, in the order of the request, into the answer's form.
func TxnPartitionResults(topics []message.AddPartitionsToTxnTopic, codes []errcode.Code) []message.AddPartitionsToTxnTopicResult {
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
