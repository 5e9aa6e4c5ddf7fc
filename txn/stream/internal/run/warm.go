package run

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember"
)

// The group gives a new member tasks at once, and their records would wait for the restore. So an instance with Warm
// joins only when its copies are nearly complete, or when no other instance can run the tasks.

const (
	// warmWithin is how quickly the copies must reach the ends that their changelogs had. What was written meanwhile
	// takes no longer, unless the changelogs grow faster than they are read.
	warmWithin = 2 * time.Second
	// warmEvery is how often the copies are looked at, and membersEvery the group.
	warmEvery, membersEvery = 100 * time.Millisecond, time.Second
)

// warmUp is an instance that has not joined yet.
type warmUp struct {
	*instance
	tasks         []*task // for Status
	asked, logged time.Time

	committed map[client.TopicPartition]int64 // the group's offsets of the inputs
	waiting   time.Time                       // since when records wait behind those; zero if none do
}

// awaitWarm returns when the workers should join. The restorer must run.
func (i *instance) awaitWarm(ctx context.Context) error {
	var changelogs []client.TopicPartition
	for number := range i.layout.Tasks {
		changelogs = append(changelogs, i.layout.Changelogs(number)...)
	}
	w := &warmUp{instance: i, logged: time.Now()}
	if !i.Warm || len(changelogs) == 0 || w.isNeeded(ctx) {
		return nil
	}

	for number := range i.layout.Tasks {
		t := &task{number: number}
		w.tasks = append(w.tasks, t)
		i.statuses.add(t, i)
		defer i.statuses.remove(t)
	}
	for {
		began := time.Now()
		ends, err := i.endsOf(ctx, changelogs)
		if err != nil {
			return err
		}
		reached, err := w.reach(ctx, ends)
		if !reached || time.Since(began) <= warmWithin {
			return err
		}
	}
}

// reach waits until the copies have reached some offsets. It returns false if the workers are needed before.
func (w *warmUp) reach(ctx context.Context, ends map[client.TopicPartition]int64) (reached bool, err error) {
	for !w.isNeeded(ctx) {
		left, err := w.restorer.lacking(ctx, ends)
		if err != nil {
			return false, err
		}
		sum := int64(0)
		for number, n := range left {
			w.statuses.update(w.tasks[number], func(e *entry) { e.Restoring = n })
			sum += n
		}
		if sum == 0 {
			return true, nil
		}
		if time.Since(w.logged) >= progressEvery {
			w.logged = time.Now()
			w.log.Info("kafka streams: copying the state, while other instances run the tasks", "offsets_left", sum)
		}
		if err := wait.Sleep(ctx, warmEvery); err != nil {
			return false, err
		}
	}
	return false, nil
}

// isNeeded reports whether tasks wait for this instance: the group is empty, keeps them for our static or former
// members, or processes nothing.
func (w *warmUp) isNeeded(ctx context.Context) bool {
	if time.Since(w.asked) < membersEvery {
		return false
	}
	w.asked = time.Now()
	groups, err := w.adm.DescribeGroups(ctx, w.app)
	if len(groups) == 0 || (err != nil && client.Retriable(err)) { // the workers could not join either
		return false
	}
	members := groups[0].Members // none if the group is new
	return len(members) == 0 || slices.ContainsFunc(members, w.isOurs) || w.standsStill(ctx)
}

// standsStill reports whether records have long been waiting, and no input's offset has moved. After an outage the first
// instance has all tasks, and would otherwise restore them alone.
func (w *warmUp) standsStill(ctx context.Context) bool {
	offsets, err := w.adm.ListGroupOffsetsNow(ctx, w.app)
	if err != nil {
		return false
	}
	committed := map[client.TopicPartition]int64{}
	for _, o := range offsets {
		if slices.Contains(w.layout.Plan.Sources, o.Topic) {
			committed[o.TopicPartition] = o.Offset
		}
	}

	if !maps.Equal(committed, w.committed) {
		w.committed, w.waiting = committed, time.Time{}
		return false
	}
	if w.waiting.IsZero() && len(committed) > 0 {
		ends, err := w.adm.ListOffsets(ctx, admin.Latest, slices.Collect(maps.Keys(committed))...)
		unread := func(end admin.Offset) bool { return end.Offset > committed[end.TopicPartition] }
		if err == nil && slices.ContainsFunc(ends, unread) {
			w.waiting = time.Now()
		}
	}
	return !w.waiting.IsZero() && time.Since(w.waiting) >= w.timeout()
}

func (w *warmUp) isOurs(m admin.GroupMember) bool {
	cfg := w.groupConfig()
	if cfg.RemoveFormerMembers && m.ClientID == w.cl.Config().ClientID {
		return true
	}

	id := cfg.InstanceID
	for n := range w.Workers {
		if id != "" && m.InstanceID == workerID(id, n) {
			return true
		}
	}
	return false
}

// groupConfig returns what the user's options say.
func (c Config) groupConfig() groupmember.Config {
	cfg := groupmember.DefaultConfig()
	for _, o := range c.Group {
		if o != nil {
			o(&cfg)
		}
	}
	return cfg
}

// lacking returns how many offsets below ends each task's copy lacks. No worker may have a copy.
func (r *restorer) lacking(ctx context.Context, ends map[client.TopicPartition]int64) ([]int64, error) {
	result := make(chan []int64, 1)
	r.inbox.Post(func() {
		left := make([]int64, len(r.copies))
		for tp, end := range ends {
			if read := r.reading[tp]; read != nil {
				end -= read.table.Position()
			}
			left[tp.Partition] += max(end, 0)
		}
		result <- left
	})
	select {
	case left := <-result:
		return left, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
