package days

import (
	"context"
	"errors"
	"fmt"
	"math"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Wait is the trouble of a day on which nothing happens to the cluster.
func Wait(*Run) { time.Sleep(Length) }

// shortWeek lets committed offsets expire after eight minutes, in place of seven days.
var shortWeek = []fakebroker.Option{
	fakebroker.Config("offsets.retention.minutes", "8"),
	fakebroker.Config("offsets.retention.check.interval.ms", "30000"),
}

// quietWeek writes nothing to one partition for longer than the offsets' retention. Then the service stops, for much
// less than the retention, and the partition gets records again.
func quietWeek(r *Run) {
	r.quiet.Store(true)
	time.Sleep(Length)
	r.Without(func() {
		r.quiet.Store(false)
		time.Sleep(time.Minute)
	})
}

func rollingRestart(r *Run) {
	for broker := int32(1); broker <= 3; broker++ {
		r.must(r.Cluster.Stop(r.ctx, broker))
		time.Sleep(Length / 6)
		r.must(r.Cluster.Restart(r.ctx, broker))
		time.Sleep(Length / 6)
	}
}

// worstBroker returns the controller, and makes it the coordinator and the leader of one partition. Otherwise chance
// would decide how bad the loss of a broker is.
func worstBroker(r *Run) int32 {
	broker := r.Cluster.Controller()
	for _, topic := range []string{r.Service.Topics[0], "__consumer_offsets", "__transaction_state"} {
		if r.Cluster.Leader(topic, 0) != 0 {
			r.must(r.Cluster.MoveLeader(r.ctx, topic, 0, broker))
		}
	}
	return broker
}

func crash(r *Run) {
	broker := worstBroker(r)
	r.must(r.Cluster.Kill(r.ctx, broker))
	time.Sleep(Length)
	r.must(r.Cluster.Restart(r.ctx, broker))
}

func blackHole(r *Run) {
	broker := worstBroker(r)
	for _, peer := range []int32{1, 2, 3, fakebroker.Clients} {
		if peer != broker {
			defer r.Cluster.Net().Drop(broker, peer).Heal()
		}
	}
	time.Sleep(Length)
}

func blackout(r *Run) {
	r.must(r.Cluster.Kill(r.ctx))
	time.Sleep(Length)
	r.must(r.Cluster.Restart(r.ctx))
}

// twoReplicas leaves the written partitions below min.insync.replicas once the third broker stops.
func twoReplicas(r *Run) {
	for _, o := range r.written() {
		r.must(r.Cluster.Reassign(r.ctx, o.Topic, o.Partition, 1, 3))
		r.must(r.Cluster.MoveLeader(r.ctx, o.Topic, o.Partition, 1))
	}
}

func twoReplicasAtStart(r *Run) {
	if !r.Service.Foreign {
		twoReplicas(r)
	}
}

func tooFewReplicas(r *Run) {
	if r.Service.Foreign { // its outputs were not known at the start
		twoReplicas(r)
	}
	stopThirdBroker(r)
}

// oneReplica leaves one partition without a leader once the third broker stops.
func oneReplica(r *Run) { r.must(r.Cluster.Reassign(r.ctx, r.Service.Topics[0], 0, 3)) }

func oneReplicaStopped(r *Run) {
	oneReplica(r)
	r.must(r.Cluster.Stop(r.ctx, 3))
}

func stopThirdBroker(r *Run) {
	r.must(r.Cluster.Stop(r.ctx, 3))
	time.Sleep(Length)
	r.must(r.Cluster.Restart(r.ctx, 3))
}

func fullDisk(r *Run) {
	for _, o := range r.written() {
		dir := fmt.Sprintf("/kafka-logs/%s-%d", o.Topic, o.Partition)
		defer r.Cluster.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Dir: dir, Err: syscall.ENOSPC}).Heal()
	}
	time.Sleep(Length)
}

func noCoordinator(r *Run) {
	requests := fault.On(wire.KeyFindCoordinator, wire.KeyJoinGroup, wire.KeySyncGroup, wire.KeyHeartbeat,
		wire.KeyLeaveGroup, wire.KeyConsumerGroupHeartbeat, wire.KeyShareGroupHeartbeat, wire.KeyOffsetCommit,
		wire.KeyOffsetFetch, wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn, wire.KeyTxnOffsetCommit, wire.KeyEndTxn)
	defer r.Cluster.Inject(requests.Error(errcode.CoordinatorNotAvailable)).Remove()
	time.Sleep(Length)
}

// quota lets a tenth of the usual bytes through.
func quota(r *Run) {
	limits := func(rate float64) map[string]float64 {
		return map[string]float64{admin.ProducerByteRate: rate, admin.ConsumerByteRate: rate}
	}
	others := admin.QuotaEntity{ClientID: admin.DefaultQuota}
	_, err := r.admin.AlterQuotas(r.ctx,
		admin.QuotaChange{Entity: admin.QuotaEntity{ClientID: operator}, Set: limits(1e12)},
		admin.QuotaChange{Entity: others, Set: limits(math.Ceil(r.bytesPerSecond() / 10))})
	r.must(err)
	time.Sleep(Length)

	lifted := admin.QuotaChange{Entity: others, Remove: []string{admin.ProducerByteRate, admin.ConsumerByteRate}}
	_, err = r.admin.AlterQuotas(r.ctx, lifted)
	r.must(err)
}

// OfService selects the requests that do not come from the day's own client.
func OfService(p fault.Point) bool { return p.ClientID != operator }

func slowBroker(r *Run) {
	defer r.Cluster.Inject(fault.Any().When(OfService).Delay(5 * time.Second)).Remove()
	time.Sleep(Length)
}

var authorizing = []fakebroker.Option{fakebroker.ACLs(
	acl.Allow("User:*", acl.Cluster(), acl.All),
	acl.Allow("User:*", acl.Topic("*"), acl.All),
	acl.Allow("User:*", acl.Group("*"), acl.All),
	acl.Allow("User:*", acl.TransactionalID("*"), acl.All),
)}

func lostRight(r *Run) {
	operation := acl.Read
	if r.Service.Produces {
		operation = acl.Write
	}
	deny(r, operation, r.Service.Topics[0], Length)
}

// lostRightToWrite is a day of its own, since a service that may not read has nothing to write. It hits one
// output at a time, because a record that waits for its first write never gets to the second.
func lostRightToWrite(r *Run) {
	for _, topic := range r.OutputTopics() {
		deny(r, acl.Write, topic, Length/time.Duration(len(r.Outputs)))
	}
}

// slowLatency is for troubles in which some clients try again at once. Without a delay, virtual time would stop.
const slowLatency = 100 * time.Millisecond

func deny(r *Run, operation acl.Operation, topic string, length time.Duration) {
	defer r.Cluster.Net().Delay(slowLatency, fakebroker.Clients).Heal()
	_, err := r.admin.CreateACLs(r.ctx, acl.Deny("User:*", acl.Topic(topic), operation)...)
	r.must(err)
	time.Sleep(length)
	_, err = r.admin.DeleteACLs(r.ctx, acl.Filter{Permission: acl.Denied})
	r.must(err)
}

func expiredLogin(r *Run) {
	refuse := func(fault.Point) message.Response {
		return &message.SaslAuthenticateResponse{
			ErrorCode:    int16(errcode.SaslAuthenticationFailed),
			ErrorMessage: new("Authentication failed: Invalid username or password"),
		}
	}
	defer r.Cluster.Inject(fault.On(wire.KeySaslAuthenticate).When(OfService).Respond(refuse)).Remove()
	r.Cluster.ExpireLogins()
	time.Sleep(Length)
}

var withoutAutoCreation = []fakebroker.Option{fakebroker.Config("auto.create.topics.enable", "false")}

func deleteLastTopic(r *Run) {
	_, err := r.admin.DeleteTopics(r.ctx, r.lastTopic())
	r.must(err)
	r.missing.Store(true)
}

func createLastTopic(r *Run) {
	end := r.Now() + Length
	// kafka-go joins its group again and again while the topic is missing. Without latency that costs much CPU. It also
	// misses a topic that appears just after a join, so chance would decide the day if that join were not held.
	if r.Service.Foreign {
		const held = 10 * time.Second
		defer r.Cluster.Net().Delay(slowLatency, fakebroker.Clients).Heal()
		time.Sleep(Length - held/2)
		defer r.Cluster.Inject(fault.On(wire.KeyJoinGroup).Delay(held)).Remove()
	}
	time.Sleep(end - r.Now())

	spec := r.topics[r.lastTopic()]
	if has := r.partitionsOf(spec.Name); has == 0 {
		r.must(r.Cluster.CreateTopic(r.ctx, spec))
	} else if has < spec.Partitions {
		r.grow(spec.Name, spec.Partitions)
	}
	r.missing.Store(false)
}

func newPartitions(r *Run) {
	topic := r.Service.Topics[0]
	total := r.partitionsOf(topic) + 1
	r.grow(topic, total)
	r.added.Store(int32(total - r.topics[topic].Partitions))
	time.Sleep(Length)
}

// partitionsOf asks the cluster, since a service may create or grow its own input. It returns 0 for a missing topic.
func (r *Run) partitionsOf(name string) int {
	topics, err := r.admin.ListTopics(r.ctx)
	r.must(err)
	for _, t := range topics {
		if t.Name == name {
			return len(t.Partitions)
		}
	}
	return 0
}

func (r *Run) grow(topic string, total int) {
	_, err := r.admin.CreatePartitions(r.ctx, admin.MorePartitions{Topic: topic, Total: total})
	r.must(err)
	r.admin.Client().RefreshMetadata()
}

// retentionPasses deletes all records of one partition while the service is stopped.
func retentionPasses(r *Run) {
	time.Sleep(Length - 2*time.Minute)
	r.Without(func() {
		time.Sleep(2 * time.Minute)
		partition := admin.TopicPartition{Topic: r.Service.Topics[0]}
		_, err := r.admin.DeleteRecords(r.ctx, map[admin.TopicPartition]int64{partition: admin.AllRecords})
		r.must(err)

		for _, rec := range r.Select(Unfinished) {
			r.update(func() { rec.Deleted = first(r, rec) })
		}
	})
}

// openTransaction leaves a transaction open in one partition, as a producer does that has died with a long timeout.
func openTransaction(r *Run) {
	s, err := txn.New(r.ctx, r.admin.Client(), operator, txn.TransactionTimeout(Length+time.Minute))
	if !r.must(err) {
		return
	}
	defer s.Close()

	died := errors.New("the producer has died")
	err = s.Do(r.ctx, func(ctx context.Context, tx *txn.Tx) error {
		aborted := r.Service.Message(&Record{ID: AbortedID, Key: AbortedID, Topic: r.Service.Topics[0]})
		if _, err := tx.Send(ctx, aborted.To(0)); err != nil {
			return err
		}
		time.Sleep(Length)
		return died
	})
	if !errors.Is(err, died) {
		r.must(err)
	}
}

// killService kills the service as it is about to finish a record, or else after two bursts. That is the first record
// of a burst. With a deploy, a foreign service dies at the second, which shows a commit of a whole poll after its first.
func killService(r *Run) {
	calls := int32(1)
	if r.Service.Foreign && r.Day.Deploy {
		calls = 2
	}
	r.killIn.Store(calls)
	time.Sleep(2 * interval)
	if r.killIn.Swap(0) > 0 {
		r.newest.Load().kill()
	}
	time.Sleep(Length - 2*interval)
}
