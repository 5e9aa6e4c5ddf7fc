package replica

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

var key = machine.Key{Topic: wire.UUID{15: 7}}

// broker is one side: a partition on a disk in memory, and a fetcher for what the other one leads.
type broker struct {
	t     *testing.T
	id    int32
	disk  *vfs.FaultFS
	p     *Partition
	f     *Fetcher
	other *broker
	cut   atomic.Bool // nothing reaches it
	isr   func(from *broker, a *machine.Alteration)

	sequence int32 // of an idempotent producer that writes to it
}

func newBroker(t *testing.T, id int32) *broker {
	b := &broker{t: t, id: id, disk: vfs.NewFault(vfs.NewMem())}
	log, err := storage.OpenLog(storage.LogOptions{FS: b.disk, Dir: "logs/orders-0", Partition: storage.TopicPartition{Topic: "orders"}, TopicID: key.Topic, Config: storage.DefaultLogConfig()}, time.Now())
	require.NoError(t, err)
	o := &Options{Machine: machine.DefaultOptions(), Logger: slog.New(slog.DiscardHandler), Changed: func(*Partition) {}}
	o.Alter = func(_ *Partition, a *machine.Alteration) { b.isr(b, a) }
	o.Machine.ID = id
	o.Machine.BrokerEpoch = func() int64 { return int64(id) }
	o.Machine.Broker = func(id int32) machine.Broker { return machine.Broker{Epoch: int64(id), Known: true} }
	b.p = NewPartition(o, key, "orders", log, 1)
	b.f = NewFetcher(o, 3-id, b.send)
	return b
}

// send makes the other broker respond after a millisecond.
func (b *broker) send(to int32, req message.Request, _ time.Duration, done func(message.Response, error)) {
	require.Equal(b.t, b.other.id, to)
	go func() { // ends after the response
		time.Sleep(time.Millisecond)
		if b.cut.Load() || b.other.cut.Load() {
			done(nil, errors.New("no way"))
			return
		}
		if list, ok := req.(*message.ListOffsetsRequest); ok {
			done(b.other.listOffsets(list), nil)
			return
		}
		done(b.other.serve(req.(*message.FetchRequest)), nil)
	}()
}

// serve handles a Fetch without a session. It waits for records.
func (b *broker) serve(req *message.FetchRequest) message.Response {
	q := &req.Topics[0].Partitions[0]
	var d message.FetchResponsePartitionData
	d.SetDefaults()
	a := b.p.Fetched(time.Now(), &machine.Fetch{Replica: req.ReplicaState.ReplicaId, BrokerEpoch: req.ReplicaState.ReplicaEpoch, LeaderEpoch: q.CurrentLeaderEpoch,
		Offset: q.FetchOffset, LastEpoch: q.LastFetchedEpoch, LogStart: q.LogStartOffset})
	d.ErrorCode, d.DivergingEpoch.Epoch, d.DivergingEpoch.EndOffset = int16(a.Code), a.Diverging.Epoch, a.Diverging.EndOffset
	for range 50 {
		if a.Code != errcode.None || a.Diverging.Epoch >= 0 || b.p.Log.LogEndOffset() > q.FetchOffset {
			break
		}
		time.Sleep(time.Duration(req.MaxWaitMs) * time.Millisecond / 50)
	}
	if a.Code == errcode.None && a.Diverging.Epoch < 0 {
		data, err := b.p.Log.Read(q.FetchOffset, int(q.PartitionMaxBytes), storage.BoundLogEnd, true)
		require.NoError(b.t, err)
		d.Records, err = data.AppendBatches(nil)
		require.NoError(b.t, err)
		d.HighWatermark, d.LogStartOffset = data.HighWatermark, data.LogStartOffset
	}
	resp := message.NewFetchResponse()
	resp.Responses = []message.FetchableTopicResponse{{TopicId: key.Topic, Partitions: []message.FetchResponsePartitionData{d}}}
	return resp
}

func (b *broker) listOffsets(req *message.ListOffsetsRequest) message.Response {
	resp, p := message.NewListOffsetsResponse(), message.ListOffsetsPartitionResponse{Offset: b.p.Log.LogEndOffset()}
	if req.Topics[0].Partitions[0].Timestamp == -2 {
		p.Offset = b.p.Log.LogStartOffset()
	}
	resp.Topics = []message.ListOffsetsTopicResponse{{Name: "orders", Partitions: []message.ListOffsetsPartitionResponse{p}}}
	return resp
}

func (b *broker) batch() []byte {
	r := record.NewBuilder(nil)
	for _, word := range strings.Fields("the same on both brokers") {
		r.Append(time.Now().UnixMilli(), []byte{byte(b.id)}, []byte(word), nil)
	}
	b.sequence += r.Count()
	return r.Seal(record.Stamp{ProducerID: int64(b.id), BaseSequence: b.sequence - r.Count()})
}

// write appends a batch as a producer with acks=all.
func (b *broker) write(batch []byte) (Appended, error) {
	return b.p.Append(time.Now(), true, func(epoch int32) (storage.AppendInfo, error) {
		return b.p.Log.AppendAsLeader(batch, epoch, storage.FromClient, time.Now())
	})
}

func (b *broker) produce(batches int) (epoch int32, end int64) {
	for range batches {
		a, err := b.write(b.batch())
		require.NoError(b.t, err)
		epoch, end = a.Epoch, a.LastOffset+1
		time.Sleep(3 * time.Millisecond)
	}
	return epoch, end
}

// bytes are those of all segments.
func (b *broker) bytes() (all []byte) {
	infos, err := b.disk.List("logs/orders-0")
	require.NoError(b.t, err)
	for _, info := range infos {
		if strings.HasSuffix(info.Name, ".log") {
			f, err := b.disk.Open("logs/orders-0/"+info.Name, vfs.ReadOnly)
			require.NoError(b.t, err)
			part := make([]byte, f.Size())
			_, err = f.ReadAt(part, 0)
			require.NoError(b.t, err)
			require.NoError(b.t, f.Close())
			all = append(all, part...)
		}
	}
	return all
}

// The leader is cut off and writes on, the follower takes over, and the old leader comes back: both logs are the same, byte for byte.
func TestReplicasAreByteIdentical(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newBroker(t, 1), newBroker(t, 2)
		one.other, two.other = two, one
		reg := machine.Registration{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
		controller := func(from *broker, a *machine.Alteration) {
			isr := make([]int32, len(a.ISR))
			for i, m := range a.ISR {
				isr[i] = m.ID
			}
			reg.ISR, reg.PartitionEpoch = isr, a.PartitionEpoch+1
			response := machine.AlterResult{LeaderEpoch: a.LeaderEpoch, PartitionEpoch: reg.PartitionEpoch, ISR: isr}
			go from.p.Altered(time.Now(), a.ID, response) // ends at once
		}
		one.isr, two.isr = controller, controller
		require.NoError(t, one.p.Become(time.Now(), reg))
		require.NoError(t, two.p.Become(time.Now(), reg))
		two.f.Follow(time.Now(), two.p)

		epoch, end := one.produce(40)
		time.Sleep(time.Second)
		done, code := one.p.Acknowledged(epoch, end)
		require.True(t, done)
		require.Equal(t, errcode.None, code)
		require.Equal(t, end, two.p.Log.HighWatermark())
		require.NotEmpty(t, one.bytes())
		require.Equal(t, one.bytes(), two.bytes())

		one.cut.Store(true)
		epoch, end = one.produce(5)
		done, _ = one.p.Acknowledged(epoch, end)
		require.False(t, done, "broker 2 does not have it")
		reg = machine.Registration{Leader: 2, LeaderEpoch: 1, PartitionEpoch: 1, Replicas: []int32{1, 2}, ISR: []int32{2}}
		two.f.Leave(time.Now(), two.p)
		require.NoError(t, two.p.Become(time.Now(), reg))
		two.produce(7)
		require.NoError(t, one.p.Become(time.Now(), reg))
		require.True(t, two.p.Settled(), "broker 2 had everything that is committed")
		_, err := one.write(nil)
		require.ErrorIs(t, err, errcode.NotLeaderOrFollower)
		one.f.Follow(time.Now(), one.p)
		one.cut.Store(false)
		time.Sleep(3 * time.Second)

		require.Equal(t, []int32{2, 1}, two.p.Registration().ISR)
		require.Equal(t, machine.NoBroker, two.p.ReadReplica("", 0))
		require.Zero(t, two.p.LowWatermark())
		two.p.SetMinInSync(time.Now(), 3)
		require.Equal(t, errcode.None, two.p.MayRead(1, true))
		_, err = two.write(two.batch())
		require.NoError(t, err, "there are two replicas only")
		time.Sleep(time.Second)
		require.Equal(t, two.bytes(), one.bytes())
		require.Equal(t, two.p.Log.Epochs(), one.p.Log.Epochs())
		require.Len(t, two.p.Log.ActiveProducers(), 2)
		require.Equal(t, two.p.Log.ActiveProducers(), one.p.Log.ActiveProducers())
		require.Equal(t, two.p.Log.LogEndOffset(), one.p.Log.HighWatermark())
		one.f.Close()
		two.f.Close()
		time.Sleep(time.Minute) // what is under way ends
		require.NoError(t, one.p.Log.Close(time.Now()))
		require.NoError(t, two.p.Log.Close(time.Now()))
	})
}

// Records were deleted up to the middle of a batch. An empty follower gets that batch whole, and the same log start.
func TestAFollowerCopiesALogThatBeginsInsideABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newBroker(t, 1), newBroker(t, 2)
		one.other, two.other = two, one
		one.isr = func(*broker, *machine.Alteration) {}
		reg := machine.Registration{Leader: 1, LeaderEpoch: 3, Replicas: []int32{1, 2}, ISR: []int32{1}}
		require.NoError(t, one.p.Become(time.Now(), reg))
		one.produce(4)
		require.NoError(t, one.p.Log.Roll(time.Now()))
		one.produce(1)
		start, err := one.p.Log.DeleteRecordsTo(17)
		require.NoError(t, err)
		require.EqualValues(t, 17, start)
		require.NoError(t, two.p.Become(time.Now(), reg))
		two.f.Follow(time.Now(), two.p)
		time.Sleep(10 * time.Second)
		from, _, high, end := two.p.Log.Offsets()
		require.Equal(t, []int64{17, 25, 25}, []int64{from, high, end})
		require.Equal(t, []int64{15}, two.p.Log.Segments())
		theirs, err := one.p.Log.Read(17, 1<<20, storage.BoundLogEnd, true)
		require.NoError(t, err)
		ours, err := two.p.Log.Read(17, 1<<20, storage.BoundLogEnd, true)
		require.NoError(t, err)
		first, err := theirs.AppendBatches(nil)
		require.NoError(t, err)
		both, err := ours.AppendBatches(nil)
		require.NoError(t, err)
		require.Equal(t, first, both[:len(first)])
		two.f.Close()
		time.Sleep(time.Minute)
		require.NoError(t, one.p.Log.Close(time.Now()))
		require.NoError(t, two.p.Log.Close(time.Now()))
	})
}

// A batch that is on its way to a slow disk belongs to the old epoch, and the new one begins behind it.
func TestARoleChangesBetweenTwoWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, 1)
		reg := machine.Registration{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}
		require.NoError(t, b.p.Become(time.Now(), reg))
		b.produce(1)
		b.disk.Set(func(op vfs.Op) error {
			if op.Kind == vfs.OpAppend {
				time.Sleep(time.Second)
			}
			return nil
		})
		began, epochs := time.Now(), make(chan int32, 2)
		write := func() {
			a, err := b.write(b.batch())
			assert.NoError(t, err)
			epochs <- a.Epoch
		}
		go write() // both end with the write
		synctest.Wait()
		reg.LeaderEpoch, reg.PartitionEpoch = 1, 1
		change := make(chan error)
		go func() { change <- b.p.Become(time.Now(), reg) }()
		synctest.Wait()
		go write()
		require.NoError(t, <-change)
		require.GreaterOrEqual(t, time.Since(began), time.Second)
		require.Equal(t, []int32{0, 1}, []int32{<-epochs, <-epochs})
		require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0}, {Epoch: 1, StartOffset: 10}}, b.p.Log.Epochs())
		require.EqualValues(t, 15, b.p.Log.HighWatermark())
		b.disk.Set(nil)
		require.NoError(t, b.p.Log.Close(time.Now()))
	})
}
