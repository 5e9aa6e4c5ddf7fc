package run

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
)

// Copy is a consumer.Table of any types.
type Copy interface {
	CaughtUp(context.Context) error
	Close() error
}

// Copies holds the loaded copies of one global table. Each call of Run loads one with its own client. It is safe for concurrent use.
type Copies struct {
	Topic string
	Load  func(context.Context, *client.Client) (Copy, error)

	mu      sync.Mutex
	open    []Copy
	current atomic.Pointer[Copy]
}

// Current returns the oldest copy that follows the topic, or else the last one that did. It is nil before the first.
func (c *Copies) Current() Copy {
	if current := c.current.Load(); current != nil {
		return *current
	}
	return nil
}

func (c *Copies) update(f func(open []Copy) []Copy) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = f(c.open)
	if len(c.open) > 0 {
		c.current.Store(new(c.open[0]))
	}
}

// runWithGlobals loads the global tables, and follows them during run.
func (i *instance) runWithGlobals(ctx context.Context) error {
	for _, copies := range i.Globals {
		loaded, err := i.loadGlobal(ctx, copies)
		if ctx.Err() != nil && err != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return err
		}
		defer loaded.Close()
		copies.update(func(open []Copy) []Copy { return append(open, loaded) })
		defer copies.update(func(open []Copy) []Copy {
			return slices.DeleteFunc(open, func(c Copy) bool { return c == loaded })
		})
	}
	return i.run(ctx)
}

func (i *instance) loadGlobal(ctx context.Context, copies *Copies) (loaded Copy, err error) {
	i.log.Info("kafka streams: loading a global table", "topic", copies.Topic)
	err = i.retry(ctx, "loading a global table", func() error {
		exists, err := Exists(ctx, i.cl, copies.Topic)
		if err != nil {
			return err
		}
		if !exists {
			return fmt.Errorf("the topic %q of a global table does not exist: create it", copies.Topic)
		}
		loaded, err = copies.Load(ctx, i.cl)
		return err
	})
	return loaded, err
}
