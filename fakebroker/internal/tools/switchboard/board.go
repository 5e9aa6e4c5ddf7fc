// Package switchboard stops and starts the brokers of a cluster, for the console and for the control API.
//
// Unlike Cluster.Restart, it lets brokers start in any order. Each starts on a goroutine of its own, and waits there
// for a majority of the controllers. Such a start blocks other calls for its broker, so all who operate one cluster
// must share one Board.
package switchboard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// Board operates the brokers of one cluster. It is safe for concurrent use.
type Board struct {
	k     *fakebroker.Cluster
	life  context.Context
	end   context.CancelFunc
	ended func(broker int32, began time.Time, err error)

	mu     sync.Mutex
	starts map[int32]*start // those that have not ended
}

// OfConsole returns the Board of a *console.Console. Package console sets it.
var OfConsole func(console any) *Board

// New returns a board. It calls ended after each start that was not cancelled.
func New(k *fakebroker.Cluster, ended func(broker int32, began time.Time, err error)) *Board {
	b := &Board{k: k, ended: ended, starts: map[int32]*start{}}
	b.life, b.end = context.WithCancel(context.Background())
	return b
}

// Close cancels all starts, and later ones too.
func (b *Board) Close() {
	b.end()
	b.AbortStarts()
}

// AbortStarts cancels all starts, and waits for them.
func (b *Board) AbortStarts() { b.abort(b.Starting()) }

// Switch is the name of a method of Cluster that disturbs brokers.
type Switch string

// The switches.
const (
	Stop   Switch = "Stop"
	Kill   Switch = "Kill"
	Pause  Switch = "Pause"
	Resume Switch = "Resume"
)

var methods = map[Switch]func(*fakebroker.Cluster, context.Context, ...int32) error{
	Stop:   (*fakebroker.Cluster).Stop,
	Kill:   (*fakebroker.Cluster).Kill,
	Pause:  (*fakebroker.Cluster).Pause,
	Resume: (*fakebroker.Cluster).Resume,
}

// Press applies a switch to those of the brokers that it can change, and returns them. Stop and Kill also end a start
// that is waiting.
func (b *Board) Press(ctx context.Context, s Switch, brokers []int32) (pressed []int32, err error) {
	switch s {
	case Resume:
		brokers = among(brokers, b.k.Paused())
	case Pause:
		stopped := b.k.Stopped()
		brokers = slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return slices.Contains(stopped, id) })
	default:
		b.abort(brokers)
	}
	if len(brokers) == 0 { // the cluster would take no ids for all brokers
		return nil, nil
	}
	err = methods[s](b.k, ctx, brokers...)
	// A broker that reaches no controller needs long to hand over its partitions. Its shutdown goes on.
	ends := s == Stop || s == Kill
	if ends && ctx.Err() != nil && slices.Equal(among(brokers, b.k.Stopped()), brokers) {
		err = nil
	}
	return brokers, err
}
