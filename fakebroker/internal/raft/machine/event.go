package machine

import "github.com/ottla-kafka/ottla/wire/message"

// An Event is something that happened to a replica.
type Event interface{ event() }

type (
	// Woke says that the deadline has passed.
	Woke struct{}
	// Requested is a request from another node or from an administrator. Its Reply has the same ticket, and comes now
	// or later.
	Requested struct {
		Ticket  uint64
		Request message.Request
	}
	// Responded is the response to a Call.
	Responded struct {
		Call     uint64
		Response message.Response
	}
	// Failed is a Call that got no response.
	Failed struct {
		Call uint64
		// Unsupported: the other node does not have the version that the request needs.
		Unsupported bool
	}
	// Written reports the outcome of Effects.Append, and must be the next event after it. Only then can other nodes
	// learn of the records.
	Written struct {
		// Full is true if the disk had no space, so nothing was appended. A later append may succeed.
		Full bool
	}
	// Fetched reports that the last chunk of a snapshot was written. Whole is false if the snapshot is damaged.
	Fetched struct {
		ID     CheckpointID
		Whole  bool
		Voters Voters // nil under kraft.version 0
	}
	// Resign makes the leader of Epoch resign.
	Resign struct{ Epoch int32 }
	// Stop begins a graceful shutdown: a leader resigns, and the replica starts no more elections.
	Stop struct{}
)

func (Woke) event()      {}
func (Requested) event() {}
func (Responded) event() {}
func (Failed) event()    {}
func (Written) event()   {}
func (Fetched) event()   {}
func (Resign) event()    {}
func (Stop) event()      {}
