package days

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Day is one kind of trouble.
type Day struct {
	Name string
	// Deploy replaces the service in the middle of the trouble.
	Deploy bool
	// AtStart begins the trouble before the service starts.
	AtStart bool
	// Fits reports whether the day can happen to a service. Nil: to each.
	Fits func(*Service) bool
	// Lacks says what a foreign service has not done before the trouble, so that the trouble cannot hit it. The day then
	// ends early. Nil or "": nothing.
	Lacks func(*Run) string
	// Cluster has the options that the trouble needs. Without them the cluster has one broker, which costs the least.
	Cluster []fakebroker.Option
	// Prepare runs before the service starts.
	Prepare func(*Run)
	// Trouble causes the trouble, and returns when it has ended it.
	Trouble func(*Run)
	// Shape changes a record that is made during the trouble.
	Shape func(*Record)

	// Touches reports whether the trouble may delay a record. Nil: it may delay none.
	Touches func(*Run, *Record) bool
	// Timeout is how long the protocol may delay the other records.
	Timeout time.Duration
	// Errors are texts of which one is in each error that the trouble causes.
	Errors []string
}

// Length is how long the trouble lasts on most days.
const Length = 10 * time.Minute

var (
	threeBrokers = []fakebroker.Option{fakebroker.Brokers(3)}
	unreachable  = []string{"refused", "timed out", "timeout", "no response", "no-response", "disconnected", "connection"}
)

// OfCluster are the days that can happen to any service, whatever its code does.
var OfCluster = []Day{
	{Name: "good_day", Trouble: Wait},
	{Name: "quiet_week", Fits: Reads, Cluster: shortWeek, Trouble: quietWeek},
	{Name: "rolling_restart", Cluster: threeBrokers, Trouble: rollingRestart},
	{Name: "crash", Cluster: threeBrokers, Trouble: crash, Timeout: 15 * time.Second, Errors: unreachable},
	{Name: "black_hole", Cluster: threeBrokers, Trouble: blackHole, Timeout: 90 * time.Second, Errors: unreachable},
	{Name: "blackout", Trouble: blackout, Touches: All, Errors: unreachable},
	{Name: "too_few_replicas", Cluster: threeBrokers, Prepare: twoReplicasAtStart, Trouble: tooFewReplicas,
		Touches: firstWritten, Errors: names(errcode.NotEnoughReplicas)},
	{Name: "no_leader", Cluster: threeBrokers, Prepare: oneReplica, Trouble: stopThirdBroker,
		Touches: first, Errors: leaderless},
	{Name: "no_leader_at_start", AtStart: true, Cluster: threeBrokers, Prepare: oneReplicaStopped,
		Trouble: stopThirdBroker, Touches: first, Errors: leaderless},
	{Name: "full_disk", Trouble: fullDisk, Touches: firstWritten, Errors: names(errcode.KafkaStorageError)},
	{Name: "no_coordinator", Fits: coordinated, Trouble: noCoordinator, Touches: All, Errors: uncoordinated},
	{Name: "no_coordinator_at_start", AtStart: true, Fits: coordinated, Trouble: noCoordinator, Touches: All,
		Errors: uncoordinated},
	{Name: "quota", Trouble: quota, Touches: All, Errors: []string{"quota", "throttl"}},
	{Name: "slow_broker", Trouble: slowBroker, Touches: All},
	{Name: "lost_right", Cluster: authorizing, Trouble: lostRight, Touches: firstTopic,
		Errors: names(errcode.TopicAuthorizationFailed)},
	{Name: "expired_login", Fits: authenticates, Trouble: expiredLogin, Touches: All, Errors: []string{"authentication"}},
	{Name: "missing_topic", AtStart: true, Cluster: withoutAutoCreation, Prepare: deleteLastTopic,
		Trouble: createLastTopic, Touches: lastTopic,
		Errors: append(names(errcode.UnknownTopicOrPartition), "not exist", "unknown topic")},
	{Name: "new_partitions", Trouble: newPartitions, Timeout: 30 * time.Second},
	{Name: "retention_passes", Fits: Reads, Trouble: retentionPasses},
	{Name: "open_transaction", Fits: Reads, Trouble: openTransaction, Touches: first, Errors: []string{"transaction"}},
	{Name: "service_killed", Trouble: killService, Timeout: 75 * time.Second},
}

// OfForeign are further days for a foreign service.
var OfForeign = []Day{
	{Name: "lost_right_to_write", Lacks: lacksOutput, Cluster: authorizing, Trouble: lostRightToWrite},
	{Name: "database_down", Lacks: lacksDatabase, Trouble: databaseDown},
	{Name: "database_hangs", Lacks: lacksDatabase, Trouble: databaseHangs},
}

var (
	leaderless    = append(names(errcode.LeaderNotAvailable, errcode.NotLeaderOrFollower), "no leader")
	uncoordinated = names(errcode.CoordinatorNotAvailable)
)

// AndDeploy ends the name of a day with a deploy.
const AndDeploy = "_and_deploy"

// WithDeploys returns the days, and then each of them again with a deploy.
func WithDeploys(days []Day) []Day {
	all := slices.Clone(days)
	for _, d := range days {
		d.Name += AndDeploy
		d.Deploy = true
		all = append(all, d)
	}
	return all
}

func names(codes ...errcode.Code) (all []string) {
	for _, c := range codes {
		all = append(all, c.Name())
	}
	return all
}

// Reads fits a service that consumes its traffic.
func Reads(s *Service) bool { return !s.Produces }

func coordinated(s *Service) bool { return s.Coordinated }

func authenticates(s *Service) bool { return len(fakebroker.NewSettings(s.Cluster...).Users) > 0 }

// All touches each record.
func All(*Run, *Record) bool { return true }

func firstTopic(r *Run, rec *Record) bool { return rec.Topic == r.Service.Topics[0] }

func lastTopic(r *Run, rec *Record) bool { return rec.Topic == r.lastTopic() }

// first touches partition 0 of the first topic.
func first(r *Run, rec *Record) bool { return firstTopic(r, rec) && rec.Partition == 0 }

// firstWritten touches partition 0 of the topic that is written. A result may go to any partition.
func firstWritten(r *Run, rec *Record) bool { return r.Service.Output != "" || first(r, rec) }
