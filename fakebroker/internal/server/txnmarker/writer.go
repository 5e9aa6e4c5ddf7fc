package txnmarker

import (
	"log/slog"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Writer appends transaction markers to the partitions that this broker leads.
type Writer struct {
	Metadata *cluster.Metadata
	Replicas *replicas.Manager
	Logger   *slog.Logger
	// Groups are the group coordinators, which write the markers of __consumer_offsets themselves.
	Groups interface {
		WriteMarker(partition int32, m coordinator.Marker, done func(errcode.Code))
	}
}

// Write appends markers to partitions that this broker leads. It calls done once, on any goroutine, when each marker is
// replicated or rejected, or request.timeout.ms has passed. Markers for __consumer_offsets go through the group
// coordinator, which then commits or drops the offsets.
//
// A marker is appended even if no transaction is open: the coordinator may have missed an earlier response.
func (mw *Writer) Write(req *message.WriteTxnMarkersRequest, done func(*message.WriteTxnMarkersResponse)) {
	anonymous := func(m message.WritableTxnMarker) bool { return m.ProducerId == -1 || m.ProducerEpoch == -1 }
	if slices.ContainsFunc(req.Markers, anonymous) { // this fails the whole request, as in Kafka
		done(ErrorResponse(req, errcode.UnknownServerError))
		return
	}
	w := newMarkerWrite(req)
	now := time.Now()
	var waits []replicas.Wait
	var groups []func(done func()) // markers for the group coordinators
	for _, m := range req.Markers {
		marker := coordinator.Marker{ProducerID: m.ProducerId, ProducerEpoch: m.ProducerEpoch,
			Commit: m.TransactionResult, CoordinatorEpoch: m.CoordinatorEpoch, TransactionVersion: m.TransactionVersion}
		for _, t := range m.Topics {
			name := t.Name
			for _, index := range t.PartitionIndexes {
				code := w.codes[markedPartition{m.ProducerId, name, index}]
				if name == cluster.OffsetsTopic && mw.Replicas.Topic(name).Partition(index) != nil {
					groups = append(groups, func(done func()) { mw.endGroupTransaction(index, marker, code, done) })
					continue
				}
				wait, refused := mw.writeMarker(name, index, marker, now)
				*code = int16(refused)
				if refused == errcode.None {
					wait.Code = code
					waits = append(waits, wait)
				}
			}
		}
	}
	timeout := mw.Metadata.Millis("request.timeout.ms")
	async.Gather(len(groups)+1, func(i int, done func()) {
		if i < len(groups) {
			groups[i](done)
			return
		}
		mw.Replicas.AwaitReplicated(waits, timeout, done)
	}, func() { done(w.resp) })
}

// writeMarker appends one marker.
func (mw *Writer) writeMarker(topic string, index int32, m coordinator.Marker, now time.Time) (replicas.Wait,
	errcode.Code) {
	p, code := mw.Replicas.Hosted(mw.Replicas.Topic(topic), index)
	if code != errcode.None {
		return replicas.Wait{}, code
	}
	a, err := p.Replica.Append(now, true, func(epoch int32) (storage.AppendInfo, error) {
		return p.Log.AppendEndTxnMarker(storage.EndTxnMarker(m), epoch, mw.Replicas.TimeOfDay(now))
	})
	if err != nil {
		mw.Logger.Debug("marker refused", "topic", topic, "partition", index, "producer", m.ProducerID, "err", err)
		return replicas.Wait{}, storage.CodeOf(err)
	}
	return replicas.Wait{Partition: p, Offset: a.LastOffset + 1, Epoch: a.Epoch}, errcode.None
}

// endGroupTransaction lets a group coordinator write a marker. If the coordinator is not ready, the sender gets
// NOT_LEADER_OR_FOLLOWER and retries.
func (mw *Writer) endGroupTransaction(index int32, m coordinator.Marker, result *int16, done func()) {
	mw.Groups.WriteMarker(index, m, func(code errcode.Code) {
		switch code {
		case errcode.CoordinatorNotAvailable, errcode.CoordinatorLoadInProgress, errcode.NotCoordinator:
			code = errcode.NotLeaderOrFollower
		}
		*result = int16(code)
		done()
	})
}

// markerWrite builds a WriteTxnMarkers response. It groups the results by producer, and a partition that is named twice
// has one result.
type markerWrite struct {
	resp  *message.WriteTxnMarkersResponse
	codes map[markedPartition]*int16
}

type markedPartition struct {
	producer  int64
	topic     string
	partition int32
}

func newMarkerWrite(req *message.WriteTxnMarkersRequest) *markerWrite {
	w := &markerWrite{resp: message.NewWriteTxnMarkersResponse(), codes: make(map[markedPartition]*int16)}
	for _, m := range req.Markers {
		for _, t := range m.Topics {
			for _, p := range t.PartitionIndexes {
				w.add(markedPartition{m.ProducerId, t.Name, p})
			}
		}
	}
	for i := range w.resp.Markers { // take the pointers only now, when the slices no longer grow
		m := &w.resp.Markers[i]
		for j := range m.Topics {
			for k := range m.Topics[j].Partitions {
				p := &m.Topics[j].Partitions[k]
				w.codes[markedPartition{m.ProducerId, m.Topics[j].Name, p.PartitionIndex}] = &p.ErrorCode
			}
		}
	}
	return w
}

func (w *markerWrite) add(at markedPartition) {
	if _, again := w.codes[at]; again {
		return
	}
	w.codes[at] = nil
	var of *message.WritableTxnMarkerResult
	for i := range w.resp.Markers {
		if w.resp.Markers[i].ProducerId == at.producer {
			of = &w.resp.Markers[i]
		}
	}
	if of == nil {
		w.resp.Markers = append(w.resp.Markers, message.WritableTxnMarkerResult{ProducerId: at.producer})
		of = &w.resp.Markers[len(w.resp.Markers)-1]
	}
	result := message.WritableTxnMarkerPartitionResult{PartitionIndex: at.partition}
	for i := range of.Topics {
		if of.Topics[i].Name == at.topic {
			of.Topics[i].Partitions = append(of.Topics[i].Partitions, result)
			return
		}
	}
	of.Topics = append(of.Topics, message.WritableTxnMarkerTopicResult{Name: at.topic,
		Partitions: []message.WritableTxnMarkerPartitionResult{result}})
}

// ErrorResponse returns a response that has one error code for every partition of a request.
func ErrorResponse(req *message.WriteTxnMarkersRequest, code errcode.Code) *message.WriteTxnMarkersResponse {
	w := newMarkerWrite(req)
	for _, c := range w.codes {
		*c = int16(code)
	}
	return w.resp
}
