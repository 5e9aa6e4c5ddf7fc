package watch

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/admin"
)

// sizesTimeout limits a poll of the sizes. A broker that takes longer leaves those of its topics unknown.
const sizesTimeout = 4 * time.Second

// sizes is the result of a poll of the log dirs.
type sizes struct {
	topics map[string]topicSize
	next   time.Time // of the next poll
}

type topicSize struct {
	bytes    int64
	replicas int
}

// SizeOf returns the bytes of all replicas of a topic, or -1 unless all were reported.
func (s *State) SizeOf(t *Topic) int64 {
	replicas := 0
	for _, p := range t.Partitions {
		replicas += len(p.Replicas)
	}
	if size, ok := s.sizes.topics[t.Name]; ok && size.replicas >= replicas {
		return size.bytes
	}
	return -1
}

// WantSizes asks for one more poll of the sizes. Its response lists every replica, so only pages that show them ask.
func (w *Watcher) WantSizes() { w.sizesWanted.Store(true) }

func (w *Watcher) pollSizes(ctx context.Context) time.Duration {
	if time.Now().Before(w.known().sizes.next) || !w.sizesWanted.Swap(false) {
		return time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	dirs, _ := admin.New(w.source.Client).DescribeLogDirs(ctx) // the page of disks shows the error

	topics, replicas := map[string]topicSize{}, 0
	for _, dir := range dirs {
		replicas += len(dir.Replicas)
		for _, r := range dir.Replicas {
			topics[r.Topic] = topicSize{topics[r.Topic].bytes + r.Bytes, topics[r.Topic].replicas + 1}
		}
	}
	w.update(func(s *State) { s.sizes = sizes{topics, time.Now().Add(5 * pace(replicas, 1000))} })
	return time.Second
}
