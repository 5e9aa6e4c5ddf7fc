package coordinator

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// loadAtOnce is the largest log, in bytes, that the loop loads itself. That takes a fraction of a millisecond, less
// than a client's retry would.
const loadAtOnce = 64 << 10

// maxLoaders is how many logs are loaded concurrently. Each loader holds the data it has read in memory.
const maxLoaders = 4

var errStopped = errors.New("the runtime was closed")

func (r *Runtime) elect(partition, epoch int32) {
	if r.ended() {
		return
	}
	if s := r.shards[partition]; s != nil {
		if s.epoch >= epoch {
			return
		}
		r.drop(partition, errcode.NotCoordinator)
	}
	s := &shard{partition: partition, epoch: epoch, machine: r.o.NewShard(partition, epoch)}
	r.shards[partition] = s
	if r.o.Writer.Size(partition) <= loadAtOnce {
		r.loaded(s, r.replay(s, newBatches(r.o.Log)))
		return
	}
	r.toLoad = append(r.toLoad, s)
	r.loadNext()
}

// loadNext starts another loader if one may run and there is something to do. The goroutine ends with its log, or early when
// the runtime is closed.
func (r *Runtime) loadNext() {
	for len(r.toLoad) > 0 && r.shards[r.toLoad[0].partition] != r.toLoad[0] {
		r.toLoad = r.toLoad[1:] // dropped meanwhile
	}
	if r.loading == maxLoaders || len(r.toLoad) == 0 {
		return
	}
	s := r.toLoad[0]
	r.toLoad = r.toLoad[1:]
	r.loading++
	r.loaders.Go(func() {
		log := r.replay(s, newBatches(r.o.Log))
		r.post(func() {
			r.loading--
			r.loaded(s, log)
			r.loadNext()
		})
	})
}

// replayed is the result of loading a log.
type replayed struct {
	end, committed int64
	err            error
}

// replay reads a shard's log into its machine, which no other goroutine uses before it is active. The shard's other
// fields belong to the loop, also during loading.
func (r *Runtime) replay(s *shard, decoder *batches) replayed {
	skipped := 0
	end, committed, err := r.o.Writer.Load(s.partition, s.epoch, func(batch []byte) error {
		if r.ended() {
			return errStopped
		}
		n, err := decoder.decode(batch, s.machine)
		skipped += n
		return err
	})
	if skipped > 0 {
		r.o.Logger.Warn("coordinator records of unknown types were passed over", "topic", r.o.Log, "partition", s.partition, "records", skipped)
	}
	return replayed{end: end, committed: committed, err: err}
}

func (r *Runtime) loaded(s *shard, log replayed) {
	if r.shards[s.partition] != s {
		return // dropped meanwhile
	}
	if err := log.err; err != nil {
		switch {
		case errors.Is(err, errStopped):
		case errors.Is(err, errcode.NotLeaderOrFollower): // the next election is waiting already
			r.o.Logger.Debug("coordinator was not loaded", "topic", r.o.Log, "partition", s.partition, "epoch", s.epoch, "err", err)
		default:
			r.o.Logger.Error("coordinator was not loaded; what it coordinates is unavailable",
				"topic", r.o.Log, "partition", s.partition, "epoch", s.epoch, "err", err)
		}
		delete(r.shards, s.partition)
		return
	}
	s.active = true
	s.end = log.end
	s.committed = max(s.committed, log.committed)
	now := time.Now()
	var out Result
	s.machine.Loaded(now, &out)
	r.applyResult(s, now, &out)
	for _, body := range s.broadcasts {
		r.handle(s, Request{Body: body}, ignoreReply)
	}
	s.broadcasts = nil
	if r.o.Loaded != nil {
		r.o.Loaded(s.partition)
	}
}

// A Dropper is a Shard that keeps tickets. Drop is called when the shard is dropped, and must fail them all with code.
type Dropper interface {
	Drop(code errcode.Code, out *Result)
}

// drop removes a shard. Its uncommitted replies, and the requests waiting in its machine, fail with code.
func (r *Runtime) drop(partition int32, code errcode.Code) {
	s := r.shards[partition]
	if s == nil {
		return
	}
	delete(r.shards, partition)
	for _, h := range s.held {
		switch {
		case h.marker != nil:
			h.marker(code)
		case h.effect == nil: // an effect is simply dropped
			r.respond(Reply{Ticket: h.reply.Ticket, Code: code})
		}
	}
	if m, ok := s.machine.(Dropper); ok && s.active {
		var out Result
		m.Drop(code, &out)
		for _, reply := range out.Replies {
			r.respond(reply)
		}
	}
}
