package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// Options are who a replica is and how patient it is.
type Options struct {
	ClusterID string
	// Self is this replica, with the endpoints where other nodes reach it.
	Self Voter
	// Static are the voters of controller.quorum.voters. They count as long as the log names none.
	Static Voters
	// Bootstrap is controller.quorum.bootstrap.servers: who is asked for the leader when nobody else is known. Without it
	// these are the voters.
	Bootstrap []Endpoint
	// CampaignAtOnce lets the first voter of a new cluster stand for election without waiting for a leader first.
	CampaignAtOnce bool
	// NewCluster lets a majority of static voters elect this one with an empty log. See catch_up.go.
	NewCluster bool
	// AutoJoin has an observer ask to become a voter: controller.quorum.auto.join.enable.
	AutoJoin bool
	// Rand returns a number in [0, n).
	Rand func(n int64) int64

	ElectionTimeout  time.Duration // controller.quorum.election.timeout.ms
	FetchTimeout     time.Duration // controller.quorum.fetch.timeout.ms
	RequestTimeout   time.Duration // controller.quorum.request.timeout.ms
	RetryBackoff     time.Duration // controller.quorum.retry.backoff.ms
	BackoffMax       time.Duration // controller.quorum.election.backoff.max.ms
	FetchMaxBytes    int32         // controller.quorum.fetch.max.bytes
	SnapshotMaxBytes int32         // controller.quorum.fetch.snapshot.max.bytes

}

// DefaultOptions are Apache Kafka's patience and sizes, and nobody's identity.
func DefaultOptions() Options {
	return Options{ElectionTimeout: time.Second, FetchTimeout: 2 * time.Second, RequestTimeout: 2 * time.Second,
		RetryBackoff: 20 * time.Millisecond, BackoffMax: time.Second, FetchMaxBytes: 1 << 20, SnapshotMaxBytes: 1 << 20}
}

const (
	topic = "__cluster_metadata"
	// fetchWait is how long a leader may hold a Fetch without news.
	fetchWait = 500 * time.Millisecond
	// observerSession is how long a leader remembers an observer that does not fetch.
	observerSession = 5 * time.Minute
	// maxWaiting bounds the fetches that a leader holds. One more, and the oldest is answered.
	maxWaiting = 1000
)

var topicID = wire.MetadataTopicID

// key is this replica.
func (o *Options) key() Replica { return Replica{o.Self.ID, o.Self.DirectoryID} }
