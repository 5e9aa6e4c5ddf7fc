//go:build explore

package deploys

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// A way reads until ctx ends, or to the end of UntilEnd. It passes each record to m.handle.
type way func(ctx context.Context, m *member) error

var ways = map[string]way{
	"Run": func(ctx context.Context, m *member) error { return m.c.Run(ctx, m.handleAndCall, m.runOptions()...) },
	"Typed.Run": func(ctx context.Context, m *member) error {
		return consumer.NewTyped(m.c, consumer.String, consumer.String).Run(ctx, m.handleTyped, m.runOptions()...)
	},
	"Mux.Run": func(ctx context.Context, m *member) error {
		mux := consumer.NewMux(m.c)
		for _, topic := range allTopics {
			consumer.Handle(mux, topic, consumer.String, consumer.String, m.handleTyped)
		}
		return mux.Run(ctx, m.runOptions()...)
	},
	"RunBatches": func(ctx context.Context, m *member) error {
		return m.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
			failed := consumer.BatchErrors{}
			for i, r := range batch {
				if err := m.handleAndCall(ctx, r); err != nil {
					failed[i] = err
				}
			}
			return failed
		}, append(m.runOptions(), consumer.BatchRecords(3), consumer.Concurrency(3))...)
	},
	"Serve": func(ctx context.Context, m *member) error {
		return m.c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			return each(claim.Records(ctx), func(r consumer.Record) error { return m.handleAndCall(ctx, r) })
		})
	},
	"Records": func(ctx context.Context, m *member) error {
		return each(m.c.Records(ctx), func(r consumer.Record) error { return m.handleAndCall(ctx, r) })
	},
	"Batches": func(ctx context.Context, m *member) error {
		return each(m.c.Batches(ctx), func(b consumer.Batch) error {
			var list []consumer.Record
			for r := range b.Records() {
				list = append(list, r)
			}
			return m.handleAll(ctx, list)
		})
	},
	"Poll": func(ctx context.Context, m *member) error {
		return poll(func() ([]consumer.Record, error) { return m.c.Poll(ctx, 4) },
			func(list []consumer.Record) error { return m.handleAll(ctx, list) })
	},
	"Deliveries": func(ctx context.Context, m *member) error {
		return each(m.c.Deliveries(ctx), func(d consumer.Delivery) error { return m.deliver(ctx, d) })
	},
	"PollDeliveries": func(ctx context.Context, m *member) error {
		return poll(func() ([]consumer.Delivery, error) { return m.c.PollDeliveries(ctx, 4) },
			func(list []consumer.Delivery) (err error) {
				for _, d := range list {
					err = errors.Join(err, m.deliver(ctx, d))
				}
				return err
			})
	},
}

func each[T any](all func(func(T, error) bool), f func(T) error) error {
	for item, err := range all {
		if err == nil {
			err = f(item)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func poll[T any](next func() (T, error), f func(T) error) error {
	for {
		list, err := next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = f(list)
		}
		if err != nil {
			return err
		}
	}
}

func slowCallback(ctx context.Context, _ []consumer.TopicPartition) { sleep(ctx, sec) }

// options are those that a release may add.
var options = map[string]consumer.Option{
	"AutoCommit":        consumer.AutoCommit(sec),
	"DrainTimeout":      consumer.DrainTimeout(10 * sec),
	"FailFast":          consumer.FailFast(),
	"HighThroughput":    consumer.HighThroughput(),
	"Intercept":         consumer.Intercept(func(r *consumer.Record) { r.Headers.Set("seen", nil) }),
	"Isolation":         consumer.Isolation(consumer.ReadCommitted),
	"LowLatency":        consumer.LowLatency(),
	"ManualCommit":      consumer.ManualCommit(),
	"MaxBytes":          consumer.MaxBytes(1000),
	"MaxPartitionBytes": consumer.MaxPartitionBytes(100),
	"MaxUnacknowledged": consumer.MaxUnacknowledged(2),
	"MinBytes":          consumer.MinBytes(1000),
	"OnAssigned":        consumer.OnAssigned(slowCallback),
	"OnEvent":           consumer.OnEvent(func(consumer.Event) {}),
	"OnLost":            consumer.OnLost(func(context.Context, []consumer.TopicPartition, error) {}),
	"OnRevoked":         consumer.OnRevoked(slowCallback),
	"OnStall":           consumer.OnStall(func(consumer.Stall) {}),
	"OnTopicReplaced":   consumer.OnTopicReplaced(consumer.ReplacedAdopt),
	"Rack":              consumer.Rack("elsewhere"),
	"ReuseMemory":       consumer.ReuseMemory(),
	"StallPolicy":       consumer.StallPolicy(consumer.StallWarn),
	"Standstill":        consumer.Standstill(0),
	"UntilEnd":          consumer.UntilEnd(),
	"Use":               consumer.Use(func(next consumer.Handler) consumer.Handler { return next }),
}

// A method is a call that leaves the work of the program as it is. r is a record that is done; its topic is empty if
// the call is not for a record.
type method func(ctx context.Context, m *member, r consumer.Record) error

func second[T any](_ T, err error) error { return err }

func plain[T any](f func(*consumer.Consumer) T) method {
	return func(_ context.Context, m *member, _ consumer.Record) error {
		f(m.c)
		return nil
	}
}

func ofPartitions[T any](f func(*consumer.Consumer, context.Context, ...consumer.TopicPartition) (T, error)) method {
	return func(ctx context.Context, m *member, _ consumer.Record) error {
		return second(f(m.c, ctx, m.partitions()...))
	}
}

// ofRecord is for methods that declare records as done, which only the code that has them may do.
func ofRecord(f method) method {
	return func(ctx context.Context, m *member, r consumer.Record) error {
		if r.Topic == "" {
			return nil
		}
		return f(ctx, m, r)
	}
}

var methods = map[string]method{
	"BeginningOffsets": ofPartitions((*consumer.Consumer).BeginningOffsets),
	"Committed":        ofPartitions((*consumer.Consumer).Committed),
	"EndOffsets":       ofPartitions((*consumer.Consumer).EndOffsets),
	"HighWatermarks":   ofPartitions((*consumer.Consumer).HighWatermarks),
	"Generation":       plain((*consumer.Consumer).Generation),
	"Health":           plain((*consumer.Consumer).Health),
	"Membership":       plain((*consumer.Consumer).Membership),
	"Partitions":       plain((*consumer.Consumer).Partitions),

	"Commit":  ofRecord(func(ctx context.Context, m *member, _ consumer.Record) error { return m.c.Commit(ctx) }),
	"Confirm": ofRecord(func(ctx context.Context, m *member, _ consumer.Record) error { return m.c.Confirm(ctx) }),
	"CommitAsync": ofRecord(func(_ context.Context, m *member, _ consumer.Record) error {
		m.c.CommitAsync(nil)
		return nil
	}),
	"CommitRecords": ofRecord(func(ctx context.Context, m *member, r consumer.Record) error {
		if m.release.Way == "Deliveries" || m.release.Way == "PollDeliveries" {
			return nil // it commits what it is told, also past a record that was released
		}
		return m.c.CommitRecords(ctx, r)
	}),
	"CommitOffsets": ofRecord(func(ctx context.Context, m *member, r consumer.Record) error {
		at, known := m.c.Position(r.TopicPartition())
		if !known || m.w.wasReplaced() { // a bare offset does not say which topic of that name it is for
			return nil
		}
		return m.c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{r.TopicPartition(): {At: at.Offset}})
	}),

	"Lag":    func(ctx context.Context, m *member, _ consumer.Record) error { return second(m.c.Lag(ctx)) },
	"Rejoin": func(_ context.Context, m *member, _ consumer.Record) error { return m.rejoinOnce() },
	"OffsetsForTimes": func(ctx context.Context, m *member, _ consumer.Record) error {
		return second(m.c.OffsetsForTimes(ctx, map[consumer.TopicPartition]time.Time{{Topic: "refunds"}: time.Now()}))
	},
	"CaughtUp": func(ctx context.Context, m *member, r consumer.Record) error {
		if r.Topic != "" {
			return nil // it would wait for its caller
		}
		return m.c.CaughtUp(ctx)
	},
	"Pause": func(ctx context.Context, m *member, _ consumer.Record) error {
		parts := m.partitions()
		err := m.c.Pause(parts...)
		sleep(ctx, 100*ms)
		for _, tp := range parts { // the group may have taken some of them meanwhile
			err = errors.Join(err, m.c.Resume(tp))
		}
		return err
	},
	"PauseAll": func(ctx context.Context, m *member, _ consumer.Record) error {
		m.c.PauseAll()
		sleep(ctx, 100*ms)
		m.c.ResumeAll()
		return nil
	},
	"Subscribe": func(_ context.Context, m *member, _ consumer.Record) error { return m.c.Subscribe(m.topics...) },
	"SubscribePattern": func(_ context.Context, m *member, _ consumer.Record) error {
		return m.c.SubscribePattern(patternOf(m.topics))
	},
	"Add": func(_ context.Context, m *member, _ consumer.Record) error {
		return m.c.Add(consumer.Assignment{TopicPartition: consumer.TopicPartition{Topic: m.topics[0]}})
	},
}

// usual are the errors with which a method may fail: it does not fit the consumer, or has met a rebalance or Close.
var usual = []error{consumer.ErrSharing, consumer.ErrNoGroup, consumer.ErrClosed, consumer.ErrNotAssigned,
	consumer.ErrNotOwned, consumer.ErrRevoked, consumer.ErrLost, context.Canceled}
