// Package door leads from client/seam into package client. It lies below both: client fills Of when it starts, and seam
// calls what Of returns. So the methods of Core need not be methods of client.Client, which users read.
//
// It also has the types that those methods need. Types of package client are out of reach here: Node and Note have the
// fields of client.Node and client.NoteEvent, a topology is any.
package door

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Core is what the packages on top of a client call beside its public methods. Package seam documents the methods.
type Core interface {
	Attach(o Order, shutdown func(context.Context) error) (detach func())
	Issue(broker int32, p Purpose, call *Call)
	Lane(base Purpose) (lane Purpose, free func())
	Throttle(broker int32, p Purpose, key wire.Key, d time.Duration)
	Meter() *Meter
	Budget() *Budget
	AddTopics(names ...string)
	RemoveTopics(names ...string)
	NeedTopics(names ...string)
	OnTopology(f func(topology any)) (stop func())
	LearnLeaders(hints []LeaderHint, brokers []Node)
	ForgetCoordinator(kind int8, key string)
	Note(e Note)
}

// Of returns the core of a *client.Client.
var Of func(cl any) Core

// Order says when a role is closed by its client; see client/seam.
type Order int

// The orders, first to last, and their number.
const (
	OrderConsumer Order = iota
	OrderMember
	OrderSession
	OrderProducer
	Orders
)

// Node is client.Node.
type Node struct {
	ID   int32
	Host string
	Port int32
	Rack string
}

// LeaderHint is seam.LeaderHint.
type LeaderHint struct {
	TopicID   wire.UUID
	Partition int32
	Leader    int32
	Epoch     int32
}

// Note is client.NoteEvent.
type Note struct {
	Role      string
	Kind      string
	Topic     string
	Partition int32
	Text      string
	Err       errcode.Code
}
