package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// View is an immutable snapshot of the cluster's metadata. A new one arrives with TopologyChanged.
type View interface {
	// Topic returns a topic's partitions and racks. exists is false if the cluster has no such topic. known is false
	// until a metadata response has named it.
	Topic(name string) (topic TopicRacks, exists, known bool)
	// Name is the name of a topic id.
	Name(id wire.UUID) (string, bool)
}

// Event is something that happened; see the types that implement it.
type Event interface{ event() }

// Events from the owner of the partitions.
type (
	// Started starts the member, which does nothing before it.
	Started struct{}
	// Subscribed changes the subscription. Only the consumer protocol uses Regex; with the classic one, the driver
	// matches the topics and passes their names.
	Subscribed struct {
		Topics []string
		Regex  string
	}
	// Revoked confirms the Revocation with that Serial.
	Revoked struct{ Serial uint64 }
	// Rejoin asks for a rebalance.
	Rejoin struct{ Reason string }
	// Suspected asks for a heartbeat now, because a commit was refused.
	Suspected struct{}
	// Stall says that the owner has stopped processing, and Resume that it has started again.
	Stall  struct{}
	Resume struct{}
	// Leave revokes all partitions and leaves the group. With Stay, a static member stays in the group, unless a
	// rebalance is waiting for it.
	Leave struct{ Stay bool }
	// Abandon ends the member at once; nothing more is sent.
	Abandon struct{}
	// Woke: time has passed. The driver steps it at Deadline.
	Woke struct{}
)

// Events from the cluster.
type (
	// CoordinatorFound is the result of Effects.FindCoordinator.
	CoordinatorFound struct{ Broker int32 }
	// CoordinatorFailed says that Effects.FindCoordinator has failed. Final means that a retry cannot help.
	CoordinatorFailed struct {
		Err   error
		Final bool
	}
	// FormerRemoved says that Effects.RemoveFormer has ended, with or without success.
	FormerRemoved struct{}
	// Answered brings the response to a request.
	Answered struct {
		Request  *Request
		Response message.Response
	}
	// Failed says that a request got no response. Final means that a retry cannot help. Unsupported means that the
	// broker has no usable version of the request.
	Failed struct {
		Request     *Request
		Err         error
		Final       bool
		Unsupported bool
	}
	// TopologyChanged brings new metadata.
	TopologyChanged struct{ View View }
)

func (Started) event()           {}
func (Subscribed) event()        {}
func (Revoked) event()           {}
func (Rejoin) event()            {}
func (Suspected) event()         {}
func (Stall) event()             {}
func (Resume) event()            {}
func (Leave) event()             {}
func (Abandon) event()           {}
func (Woke) event()              {}
func (CoordinatorFound) event()  {}
func (CoordinatorFailed) event() {}
func (FormerRemoved) event()     {}
func (Answered) event()          {}
func (Failed) event()            {}
func (TopologyChanged) event()   {}

// Effects lists what the driver must do after a step, in this order. Losses come before revocations, those before
// assignments, and all of them before requests.
type Effects struct {
	Transitions     []Transition
	Lost            []Loss
	Revoke          *Revocation
	Assigned        *Assignment
	Rebalanced      time.Duration // how long the rebalance took that ended with this step, zero if none did
	InstanceIDTaken bool          // the member begins to wait for the session of another one with its instance id
	Track           []string      // all topics whose metadata is needed from now on; nil means as before
	FindNames       []wire.UUID   // topic ids that an assignment names and View does not know
	FindCoordinator bool
	RemoveFormer    bool // remove the members that an earlier process has left in the group; step FormerRemoved then
	Send            []*Request
	Ended           bool
	Err             error // with Ended: the cause, or nil if the owner ended the member
}

// Loss reports partitions that were lost without a revocation.
type Loss struct {
	Parts []TopicPartition
	Cause error
}

// Revocation asks the owner to give up partitions and to confirm with Revoked.
type Revocation struct {
	Serial uint64
	Parts  []TopicPartition
}

// Assignment reports the partitions after a rebalance, with their generation.
type Assignment struct {
	Generation Generation
	Added, All []TopicPartition
}

// Request is one request to the coordinator. The driver passes it back in Answered or Failed.
type Request struct {
	Broker     int32
	Body       message.Request
	MinVersion int16
	Timeout    time.Duration // zero: request.timeout.ms
	// Held says that the broker may delay the response for long (JoinGroup, SyncGroup). It reads no later request of
	// the connection meanwhile, so this one needs a dedicated connection.
	Held bool

	kind         kind
	sent         time.Time
	generation   Generation
	owned        []TopicPartition // the partitions that a KIP-848 heartbeat acknowledged; nil if it had no list
	beforeRejoin bool             // it leaves the group before a rejoin
}

// kind is the purpose of a request. At most one of each kind is in flight.
type kind uint8

const (
	kindJoin kind = iota
	kindSync
	kindHeartbeat
	kindLeave
	kinds
)

// Append encodes the request in the given version, and adapts it to old versions.
func (r *Request) Append(dst []byte, version int16) ([]byte, error) {
	switch body := r.Body.(type) {
	case *message.JoinGroupRequest:
		if version < 5 && body.GroupInstanceId != nil {
			return dst, fmt.Errorf("group.instance.id (%q) takes brokers from 2.3 on", *body.GroupInstanceId)
		}
	case *message.LeaveGroupRequest:
		if version < 3 {
			old := *body
			old.MemberId, old.Members = old.Members[0].MemberId, nil
			return old.AppendTo(dst, version)
		}
	}
	return r.Body.AppendTo(dst, version)
}
