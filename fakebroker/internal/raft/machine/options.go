package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// Options are a replica's identity and timeouts.
type Options struct {
	ClusterID string
	// Self is this replica, with the endpoints where other nodes reach it.
	Self Voter
	// Static are the voters of controller.quorum.voters. They count as long as the log names none.
	Static Voters
	// Bootstrap is controller.quorum.bootstrap.servers: the nodes to query when no leader is known. If it is empty, the
	// voters are queried.
	Bootstrap []Endpoint
	// CampaignAtOnce makes the first voter of a new cluster start an election without waiting for its election timeout.
	CampaignAtOnce bool
	// NewCluster lets a majority of static voters elect this one with an empty log. See catch_up.go.
	NewCluster bool
	// AutoJoin is controller.quorum.auto.join.enable: an observer requests to become a voter.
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

// DefaultOptions returns Apache Kafka's timeouts and sizes, without an identity.
func DefaultOptions() Options {
	return Options{ElectionTimeout: time.Second, FetchTimeout: 2 * time.Second, RequestTimeout: 2 * time.Second,
		RetryBackoff: 20 * time.Millisecond, BackoffMax: time.Second, FetchMaxBytes: 1 << 20, SnapshotMaxBytes: 1 << 20}
}

const (
	topic = "__cluster_metadata"
	// fetchWait is how long a leader may delay a Fetch when it has nothing new.
	fetchWait = 500 * time.Millisecond
	// observerSession is how long a leader remembers an observer that does not fetch.
	observerSession = 5 * time.Minute
	// maxWaiting limits a leader's delayed fetches. One more completes the oldest.
	maxWaiting = 1000
)

var topicID = wire.MetadataTopicID

// key returns this replica's id and directory id.
func (o *Options) key() Replica { return Replica{o.Self.ID, o.Self.DirectoryID} }
