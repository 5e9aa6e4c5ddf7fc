package api

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// handleProduce appends one batch to each partition of the request. With acks=all it responds when the high watermark
// has passed the batches.
//
// The checks are in Kafka's order. Transactional batches first need an authorized transactional id. Then for each
// partition: topic, partition, batch format, transaction verification, acks, leadership, in-sync replicas, and the
// log's own checks.
func handleProduce(b *Broker, r *request.Request) {
	req := r.Body.(*message.ProduceRequest)
	mergeProduce(req)
	if hasTransactional(req) {
		b.produceTransactional(r, req)
		return
	}
	b.produce(r, req, b.deniedTopics(r, req), nil)
}

// produce appends the batches and responds. denied is the result of deniedTopics. v is nil unless there are
// transactional batches.
func (b *Broker) produce(r *request.Request, req *message.ProduceRequest, denied []int, v *verification) {
	resp := r.ProduceResponse()
	resp.ThrottleTimeMs, resp.NodeEndpoints = 0, nil
	resp.Responses = resized(resp.Responses, len(req.TopicData))
	now := time.Now()
	var waits []replicas.Wait
	failed := errcode.None
	for i := range req.TopicData {
		td := &req.TopicData[i]
		out := &resp.Responses[i]
		out.Name, out.TopicId = td.Name, td.TopicId
		out.PartitionResponses = resized(out.PartitionResponses, len(td.PartitionData))
		t, unknown := b.produceTopic(r, denied, i, td)
		order := appendOrder(td.PartitionData)
		for j := range td.PartitionData {
			if order != nil {
				j = int(uint32(order[j]))
			}
			pd, pr := &td.PartitionData[j], &out.PartitionResponses[j]
			pr.SetDefaults()
			pr.Index, pr.BaseOffset = pd.Index, -1
			if pd.Records == nil {
				// Kafka's handler fails on null records without responding, so this one does too.
				b.Requests.NeverRespond(r, errors.New("null records in Produce"))
				return
			}
			code := unknown
			if v != nil && v.refused != errcode.None {
				code = v.refused
			}
			if code == errcode.None && t != nil {
				code = r.InjectedError(t.Name, pd.Index)
			}
			if code == errcode.None {
				var a replica.Appended
				var p *replicas.Partition
				p, a, code = b.producePartition(r, req.Acks, now, t, pd, pr, v, v.at(i, j))
				if code == errcode.None && req.Acks == -1 && !a.Committed {
					waits = append(waits, replicas.Wait{Partition: p, Offset: a.LastOffset + 1, Epoch: a.Epoch,
						Code: &pr.ErrorCode})
				}
			}
			pr.ErrorCode = int16(code)
			if code != errcode.None {
				failed = code
				if t != nil {
					t.CountRejected()
				}
				b.addLeaderHint(r, resp, t, pd.Index, pr)
			}
		}
	}
	r.Consume(quota.ProducerByteRate, float64(r.Size()))
	if len(waits) == 0 {
		b.Requests.NoteAcknowledged(r, resp)
	}
	switch {
	case req.Acks == 0 && r.Profile() != nil && r.Profile().RespondsToAcksZero:
		r.Respond(resp)
	case req.Acks == 0 && failed != errcode.None:
		r.NoteRefusals(resp)
		r.Close(fmt.Errorf("acks=0 and %s: closing is the only way to notify the producer", failed.Name()))
	case req.Acks == 0:
		r.NoResponse()
	case len(waits) == 0: // always so with one replica
		r.Respond(resp)
	default:
		timeout := time.Duration(req.TimeoutMs)*time.Millisecond - time.Since(r.Received)
		b.Replicas.AwaitReplicated(waits, timeout, func() {
			b.Requests.NoteAcknowledged(r, resp)
			r.Respond(resp)
		})
	}
}

// appendOrder returns the positions of many partitions in the order of their indexes, each in the low half of a number.
// It returns nil for few. Partitions lie in memory in that order, and some clients send them in a random one. The
// response keeps the order of the request.
func appendOrder(parts []message.PartitionProduceData) []uint64 {
	const many = 64
	if len(parts) < many {
		return nil
	}
	order := make([]uint64, len(parts))
	for j := range parts {
		order[j] = uint64(parts[j].Index)<<32 | uint64(j)
	}
	slices.Sort(order)
	return order
}

func mergeProduce(req *message.ProduceRequest) {
	req.TopicData = request.MergeTopics(req.TopicData,
		func(t *message.TopicProduceData) request.TopicKey {
			return request.TopicKey{Name: t.Name, ID: t.TopicId}
		},
		func(into, from *message.TopicProduceData) {
			into.PartitionData = append(into.PartitionData, from.PartitionData...)
		})
	for i := range req.TopicData {
		t := &req.TopicData[i]
		t.PartitionData = request.LastOfEach(t.PartitionData, func(p *message.PartitionProduceData) int32 {
			return p.Index
		})
	}
}

// deniedTopics returns the indexes of the request's topics that the producer may not write to.
func (b *Broker) deniedTopics(r *request.Request, req *message.ProduceRequest) (denied []int) {
	if !r.Restricted() {
		return nil
	}
	for i := range req.TopicData {
		td := &req.TopicData[i]
		if name, known := b.TopicName(r.Version >= 13, td.Name, td.TopicId); known &&
			!r.May(acl.Write, acl.TopicType, name) {
			denied = append(denied, i)
		}
	}
	return denied
}

// produceTopic finds the topic at index i of a request.
func (b *Broker) produceTopic(r *request.Request, denied []int, i int, td *message.TopicProduceData) (*replicas.Topic,
	errcode.Code) {
	if slices.Contains(denied, i) {
		return nil, errcode.TopicAuthorizationFailed
	}
	return b.Replicas.Find(r.Version >= 13, td.Name, td.TopicId)
}

// producePartition appends to one partition. It fills in pr, except for the error code.
func (b *Broker) producePartition(r *request.Request, acks int16, now time.Time,
	t *replicas.Topic, pd *message.PartitionProduceData, pr *message.PartitionProduceResponse,
	v *verification, is verified) (*replicas.Partition, replica.Appended, errcode.Code) {
	if t.Partition(pd.Index) == nil {
		return nil, replica.Appended{}, errcode.UnknownTopicOrPartition
	}
	if err := storage.ValidateProduce(pd.Records, r.Version); err != nil {
		r.Explain(t.Name, reasonOf(err))
		code := storage.CodeOf(err)
		if code == errcode.CorruptMessage { // Kafka sends a message only for this code
			pr.ErrorMessage = corruptBatchText(pd.Records)
		}
		return nil, replica.Appended{}, code
	}
	if p := r.Profile(); p != nil && refusesCodec(p, pd.Records) {
		return nil, replica.Appended{}, errcode.UnsupportedForMessageFormat
	}
	if code := r.RefusalByQuirk(pd.Records); code != errcode.None {
		return nil, replica.Appended{}, code
	}
	if is.code != errcode.None {
		if is.message != "" {
			pr.ErrorMessage = new(is.message) // &is.message would allocate for every batch
		}
		return nil, replica.Appended{}, is.code
	}
	if acks < -1 || acks > 1 {
		return nil, replica.Appended{}, errcode.InvalidRequiredAcks
	}
	if image.Internal(t.Name) && (r.ClientID == nil || *r.ClientID != "__admin_client") {
		return nil, replica.Appended{}, errcode.InvalidTopicException
	}
	p, code := b.Replicas.Hosted(t, pd.Index)
	if code != errcode.None {
		return nil, replica.Appended{}, code
	}
	write := func(epoch int32) (storage.AppendInfo, error) {
		if v == nil {
			return p.Log.AppendAsLeader(pd.Records, epoch, storage.FromClient, b.Replicas.TimeOfDay(now))
		}
		return p.Log.AppendTransactional(pd.Records, epoch, storage.FromClient,
			storage.Verification{Required: v.required, Guard: is.guard}, b.Replicas.TimeOfDay(now))
	}
	a, err := p.Replica.Append(now, acks == -1, func(epoch int32) (storage.AppendInfo, error) {
		return b.appendInOrder(t, p, pd, epoch, now, write)
	})
	if a.Epoch < 0 { // rejected before it reached the log
		return nil, a, storage.CodeOf(err)
	}
	pr.LogStartOffset = a.LogStartOffset
	if err != nil {
		r.Explain(t.Name, reasonOf(err))
		return nil, a, b.rejectBatch(t, pr, err)
	}
	t.CountAppended(a.LastOffset-a.FirstOffset+1, int64(len(pd.Records)))
	pr.BaseOffset, pr.LogAppendTimeMs = a.FirstOffset, a.LogAppendTime
	return p, a, errcode.None
}

// corruptBatchText returns Kafka's message for a first batch whose size or magic byte is invalid. It returns nil for
// other corrupt batches, such as one that is too short for its header.
func corruptBatchText(records []byte) *string {
	const (
		sizeAt  = 8
		minimum = 14
		magicAt = 16
	)
	if size := int32(binary.BigEndian.Uint32(records[sizeAt:])); size < minimum {
		return new(fmt.Sprintf("Record size %d is less than the minimum record overhead (%d)", size, minimum))
	}
	if magic := int8(records[magicAt]); magic < 0 || magic > 2 {
		return new(fmt.Sprintf("Invalid magic found in record: %d", magic))
	}
	return nil
}

// rejectBatch turns an append error into an error code, and adds a message to pr for invalid records or a full disk.
func (b *Broker) rejectBatch(t *replicas.Topic, pr *message.PartitionProduceResponse, err error) errcode.Code {
	var apiError *storage.Error
	if errors.As(err, &apiError) && len(apiError.Records) > 0 {
		pr.RecordErrors = make([]message.BatchIndexAndErrorMessage, len(apiError.Records))
		for i, re := range apiError.Records {
			pr.RecordErrors[i] = message.BatchIndexAndErrorMessage{BatchIndex: re.BatchIndex,
				BatchIndexErrorMessage: &re.Message}
		}
		pr.ErrorMessage = &apiError.Message
	}
	code := storage.CodeOf(err)
	if lack := vfs.Lack(err); lack != "" { // storage logs this once
		pr.ErrorMessage = new("The broker cannot store the records: " + lack)
		return code
	}
	if vfs.IsFull(err) { // storage logs this once
		pr.ErrorMessage = new("The disk of the broker is full, nothing was written. Writes go on as soon as there is room.")
		return code
	}
	if code == errcode.KafkaStorageError {
		b.Logger.Error("append failed", "topic", t.Name, "partition", pr.Index, "err", err)
	} else {
		b.Logger.Debug("batch refused", "topic", t.Name, "partition", pr.Index, "err", err)
	}
	return code
}

// reasonOf returns why a batch was rejected. The message of a batch with invalid records only says that it has some.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*storage.Error](err); ok && len(e.Records) > 0 {
		return cmp.Or(e.Records[0].Reason, e.Records[0].Message)
	}
	return err.Error()
}

// addLeaderHint adds the current leader and its endpoint to a NOT_LEADER_OR_FOLLOWER result (KIP-951).
func (b *Broker) addLeaderHint(r *request.Request, resp *message.ProduceResponse, t *replicas.Topic, index int32,
	pr *message.PartitionProduceResponse) {
	if r.Version < 10 || errcode.Code(pr.ErrorCode) != errcode.NotLeaderOrFollower {
		return
	}
	leader, epoch, node := b.Replicas.CurrentLeader(r.Listener, t, index)
	pr.CurrentLeader.LeaderId, pr.CurrentLeader.LeaderEpoch = leader, epoch
	if node == nil {
		return
	}
	for i := range resp.NodeEndpoints {
		if resp.NodeEndpoints[i].NodeId == leader {
			return
		}
	}
	resp.NodeEndpoints = append(resp.NodeEndpoints, message.ProduceResponseNodeEndpoint{
		NodeId: leader, Host: r.AdvertisedHost(node.Host), Port: node.Port, Rack: node.Rack,
	})
}

// resized returns s with n elements, reusing its memory if it can. Reused elements keep their old values.
func resized[T any](s []T, n int) []T {
	if n <= cap(s) {
		return s[:n]
	}
	return make([]T, n)
}

// refusesCodec reports whether the profile rejects the compression codec of a valid batch.
func refusesCodec(m *profile.Profile, batch []byte) bool {
	h, err := record.ParseHeader(batch)
	return err == nil && m.Codecs != nil && !slices.Contains(m.Codecs, h.Codec())
}
