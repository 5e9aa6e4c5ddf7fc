// Package hooks lets client/seam call private code of package client. Package client sets Of in init, and seam calls
// it. This keeps the SDK's internal API out of the documentation of client.Client.
//
// This package cannot import package client. So Note repeats the fields of client.NoteEvent, and a client, a topology
// or a list of nodes is passed as any.
package hooks

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/waits"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Core is the internal API of a client. Package seam documents the methods.
type Core interface {
	Attach(o Order, shutdown func(context.Context) error) (detach func())
	Issue(broker int32, p core.Purpose, call *core.Call)
	Connect(broker int32, p core.Purpose)
	Lane(base core.Purpose) (class core.Purpose, free func())
	Throttle(broker int32, p core.Purpose, key wire.Key, d time.Duration)
	Meter() *core.Meter
	Budget() *core.Budget
	AddTopics(names ...string)
	RemoveTopics(names ...string)
	NeedTopics(names ...string)
	NeverCreate(name string)
	OnTopology(f func(topology any)) (stop func())
	LearnLeaders(hints []LeaderHint, brokers any)
	ForgetCoordinator(kind int8, key string)
	Note(e Note)
}

// Of returns the internal API of a *client.Client.
var Of func(cl any) Core

// WaitsOf returns the table of waits of a *client.Client, and its log.
var WaitsOf func(cl any) (*waits.Table, *waits.Log)

// IssueAndWait is seam.IssueAndWait.
var IssueAndWait func(ctx context.Context, cl any, broker int32, p core.Purpose, call *core.Call) (core.Reply, error)

// SharedOf returns the client's value for a key, which is fresh the first time.
var SharedOf func(cl, key, fresh any) any

// RequestCounted is Client.Request, and counts in *sent how often the request is sent.
var RequestCounted func(ctx context.Context, cl, target any, req message.Request, sent *int) (message.Response, error)

// WrongClusterFor is seam.WrongClusterFor.
var WrongClusterFor func(cl any) time.Duration

// ProcessHasEnded is seam.ProcessHasEnded.
var ProcessHasEnded func(cl any) bool

// AddKnownTopics is seam.AddKnownTopics.
var AddKnownTopics func(cl any, names []string)

// PartialUpdate is seam.PartialUpdate.
var PartialUpdate func(topology any) (topics []string, partial bool)

// Order is the stage in which Client.Close closes a producer, consumer, group member or session.
type Order int

// The orders, first to last, and their number.
const (
	OrderConsumer Order = iota
	OrderMember
	OrderSession
	OrderProducer
	Orders
)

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
