package machine

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Config holds the settings of a Fetcher. Package consumer fills it from its own Config.
type Config struct {
	MaxBytes          int32         // fetch.max.bytes
	MaxPartitionBytes int32         // max.partition.fetch.bytes
	MaxWait           time.Duration // fetch.max.wait.ms
	Reset             Where         // auto.offset.reset
	Adopt             bool          // keep reading a topic that was deleted and created again
	Stored            bool          // the application skips the offsets that it has stored, so halt instead of going back
	ReplicaExpiry     time.Duration // how long a preferred read replica is used before going back to the leader
	APITimeout        time.Duration // a partition without progress for so long is reported (default.api.timeout.ms)
	Standstill        time.Duration // report a last stable offset that is stuck for so long; zero: never
	RetryBackoff      time.Duration
	RetryBackoffMax   time.Duration
	Seed              uint64 // seeds the jitter of backoffs

	// FitMaxBytes lets the limit of a response fall below MaxBytes on a thin link. FitPartitionBytes lets that of a
	// partition leave MaxPartitionBytes in both directions. See Measured.
	FitMaxBytes, FitPartitionBytes bool
}

// View is an immutable snapshot of the cluster's metadata. A new one arrives with TopologyChanged.
type View interface {
	// Topic returns a topic's id and error code. known is false until a metadata response has named it.
	Topic(name string) (id wire.UUID, code errcode.Code, known bool)
	// Leader is the leader of a partition; Broker is -1 when there is none.
	Leader(tp TopicPartition) Leader
	// Broker reports whether the cluster has a broker of that id at present.
	Broker(id int32) bool
}

// Leader is the leader of a partition, with its leader epoch.
type Leader struct {
	Broker int32
	Epoch  int32 // -1 unknown
	Code   errcode.Code
	// Replicated says that the partition has other replicas, so another broker may lead by now.
	Replicated bool
}

// Event is something that happened; see the types that implement it.
type Event interface{ event() }

// Events from the application and the driver. Effects.Voided lists each partition whose buffered data an event has made
// obsolete.
type (
	// Added starts reading a partition. It is ignored if the partition is read already.
	Added struct {
		TopicPartition
		Start  Where
		Paused bool // start paused: nothing is fetched before Resumed
		// TopicID is the topic that was read under this name before, zero if none. Another id means that it was
		// replaced.
		TopicID wire.UUID
	}
	// AdoptionEnded turns Config.Adopt off.
	AdoptionEnded struct{}
	// Removed stops reading a partition.
	Removed struct{ TopicPartition }
	// Sought moves a partition's position. It also restarts a halted partition.
	Sought struct {
		TopicPartition
		To Where
		// TopicID is the id of the topic that To belongs to. Zero means the current topic of that name.
		TopicID wire.UUID
	}
	// Paused and Resumed: a paused partition keeps its position and is not fetched.
	Paused  struct{ TopicPartition }
	Resumed struct{ TopicPartition }
	// Delayed: the partition is not fetched before Until, whether it is paused or not. A seek does not change that.
	Delayed struct {
		TopicPartition
		Until time.Time
	}
	// Drained: the application is done with a delivered chunk, or with a delivery without data.
	Drained struct {
		TopicPartition
		Generation uint32
		Bytes      int
	}
	// Broken: a delivered chunk cannot be read from Position on.
	Broken struct {
		TopicPartition
		Generation uint32
		Position   Position
		Err        error
	}
	// Closed stops the fetcher. Its only requests are those that close fetch sessions.
	Closed struct{}
	// Woke makes the fetcher plan requests. The driver steps it at Deadline, and after any Effects with Wake set.
	Woke struct{}
)

// Events from the cluster.
type (
	// TopologyChanged brings new metadata.
	TopologyChanged struct{ View View }
	// FetchReceived is the response to the fetch in flight to a broker. Parts are in the order of the response.
	FetchReceived struct {
		Broker    int32
		Code      errcode.Code // the top-level error code
		SessionID int32
		Parts     []FetchedPart
		Throttled bool // the response has a throttle time: the client is over a quota
	}
	// FetchFailed says that the fetch in flight to a broker got no response.
	FetchFailed struct {
		Broker int32
		Err    error
	}
	// Measured brings the window of the connection to a broker. It comes before the event of a response or failure.
	// While a slow fetch response arrives, it also comes with the number of bytes that are still Missing.
	Measured struct {
		Broker  int32
		Window  Window
		Missing int
	}
	// OffsetsReceived is the result of a ListOffsets Lookup. Found has one entry for each of Lookup.Parts. If there was
	// no response, Err is set and Found is empty.
	OffsetsReceived struct {
		Lookup *Lookup
		Found  []FoundOffset
		Err    error
	}
	// EpochEndsReceived is the result of an OffsetForLeaderEpoch Lookup, in the same form as OffsetsReceived.
	EpochEndsReceived struct {
		Lookup *Lookup
		Ends   []EpochEnd
		Err    error
	}
)

func (Added) event()             {}
func (AdoptionEnded) event()     {}
func (Removed) event()           {}
func (Sought) event()            {}
func (Paused) event()            {}
func (Resumed) event()           {}
func (Delayed) event()           {}
func (Drained) event()           {}
func (Broken) event()            {}
func (Closed) event()            {}
func (Woke) event()              {}
func (TopologyChanged) event()   {}
func (FetchReceived) event()     {}
func (FetchFailed) event()       {}
func (Measured) event()          {}
func (OffsetsReceived) event()   {}
func (EpochEndsReceived) event() {}

// Effects lists what the driver must do after a step. It applies Voided first, so that no obsolete data follows new
// data; then Deliver; then the requests. Only Woke and Closed produce requests.
type Effects struct {
	Voided  []Voided   // partitions whose buffered data must be dropped
	Deliver []Delivery // to append to the application's queue
	Notices []Notice
	Track   []string // topics to keep metadata of
	Untrack []string
	Leaders []LeaderHint // leaders that responses have named (KIP-951)
	Refresh bool         // request new metadata
	Lookups []*Lookup
	Fetches []*Fetch
	Wake    bool // step Woke soon
	Abandon bool // after Measured: close the connection of the arriving response, and step FetchFailed
}

// Voided says that a partition's data from before Generation is obsolete.
type Voided struct {
	TopicPartition
	Generation uint32
}

// Delivery is one of: data (Chunk not nil), an error of the partition (Failure), a new position (Moved).
type Delivery struct {
	TopicPartition
	Generation uint32
	Chunk      *Chunk
	Failure    *Failure
	Moved      *Position
	TopicID    wire.UUID // id of the topic that Moved belongs to; zero if unknown
}

// LeaderHint is a new leader that a fetch response has named (KIP-951).
type LeaderHint struct {
	TopicPartition
	TopicID wire.UUID
	Leader  Leader
}

// Fetch is one fetch request. At most one is in flight for a broker.
type Fetch struct {
	Broker    int32
	SessionID int32
	Epoch     int32
	MaxBytes  int32 // limit of the response; the broker may exceed it by one batch
	MaxWait   time.Duration
	ByID      bool // all parts have topic ids; if not, a version before 13 must be used
	NoRack    bool // omit the rack, so that the leader sends records and no redirect
	Final     bool // only closes the session; the response is ignored
	Parts     []FetchPart
	Forget    []Forgotten
	Backlog   int32 // the part of MaxBytes that is for partitions which are behind, and so is likely to come
}

// Fetcher reads a set of partitions. One owner calls Step, with a time that does not run backwards; it is not
// safe for concurrent use.
type Fetcher struct {
	cfg     Config
	backoff backoff.Exponential
	rand    backoff.Rand
	parts   partitionList
	active  activeList
	byName  map[TopicPartition]*partition
	topics  map[string]int // number of partitions read of each topic
	brokers []*broker      // by id
	view    View           // nil before the first TopologyChanged
	served  uint64         // counts fetch responses, to serve partitions fairly
	closed  bool

	rationed Rationed
	turns    uint64 // counts the fetches that may bring backlogs
}

// broker is what the fetcher knows of one broker.
type broker struct {
	id          int32
	session     *session
	inFlight    bool
	sentAt      time.Time // when the last fetch was sent
	respondedAt time.Time // send time of the last fetch that got a response
	retryAt     time.Time // no request before this time, after a failure
	failures    int       // consecutive failures

	quiet quietSet
	round round // of the latest plan

	turn   uint64 // Fetcher.turns at its last such fetch
	inTurn bool   // that is also its latest fetch

	link      link
	expected  int  // the limit of the fetch in flight, or the window at that time if that was smaller
	arriving  bool // its response is slow, and has begun to arrive
	abandoned bool // its failure is no fault
	wasSlow   bool // the last response was slow, so what it says is only as new as respondedAt
}

// New makes a fetcher that reads nothing yet.
func New(cfg Config) *Fetcher {
	return &Fetcher{
		cfg:     cfg,
		backoff: backoff.Exponential{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax},
		rand:    backoff.NewRand(cfg.Seed),
		byName:  map[TopicPartition]*partition{},
		topics:  map[string]int{},
	}
}

// Step applies one event and returns its effects.
func (f *Fetcher) Step(now time.Time, ev Event) Effects {
	var eff Effects
	if f.closed {
		return eff
	}
	switch ev := ev.(type) {
	case Woke:
		f.plan(now, &eff)
	case FetchReceived:
		f.fetched(now, ev, &eff)
	case Drained:
		f.drained(ev, &eff)
	case Added:
		f.add(now, ev, &eff)
	case AdoptionEnded:
		f.cfg.Adopt = false
	case Removed:
		f.remove(ev.TopicPartition, &eff)
	case Sought:
		f.seek(ev, &eff)
	case Paused:
		f.pause(now, ev.TopicPartition, true, &eff)
	case Resumed:
		f.pause(now, ev.TopicPartition, false, &eff)
	case Delayed:
		f.delay(now, ev, &eff)
	case Broken:
		f.broken(now, ev, &eff)
	case TopologyChanged:
		f.topology(ev.View, &eff)
	case FetchFailed:
		f.fetchFailed(now, ev, &eff)
	case Measured:
		f.measured(ev, &eff)
	case OffsetsReceived:
		f.offsets(now, ev, &eff)
	case EpochEndsReceived:
		f.epochEnds(now, ev, &eff)
	case Rationed:
		f.rationed = ev
	case Closed:
		f.close(&eff)
	}
	return eff
}

// broker returns the state of a broker, and creates it if necessary.
func (f *Fetcher) broker(id int32) *broker {
	i, ok := f.findBroker(id)
	if !ok {
		f.brokers = slices.Insert(f.brokers, i, &broker{id: id, session: newSession()})
	}
	return f.brokers[i]
}

func (f *Fetcher) findBroker(id int32) (index int, found bool) {
	return slices.BinarySearchFunc(f.brokers, id, func(b *broker, id int32) int { return cmp.Compare(b.id, id) })
}

// fetchEnded notes that the fetch in flight has a response or has failed.
func (b *broker) fetchEnded() {
	b.inFlight, b.wasSlow = false, b.arriving
	b.arriving, b.abandoned = false, false
}
