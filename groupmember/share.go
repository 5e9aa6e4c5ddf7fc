package groupmember

import (
	"context"
	"iter"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ShareMember is a member of a share group (KIP-932). It learns which partitions to fetch from. Other members may have the same
// partitions, so there is nothing to give up and nothing to commit. All methods may be called from any goroutine.
type ShareMember struct {
	h        *heartbeater
	topics   []string // nil when the member has ended
	assigned []message.ShareGroupHeartbeatResponseTopicPartitions
}

// JoinShare joins a share group, and waits until the group has accepted the member. It takes the options Group, Topics,
// Rack and SessionTimeout. To read the records as well, use consumer.ShareGroup.
func JoinShare(ctx context.Context, cl *client.Client, opts ...Option) (*ShareMember, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	m, err := StartShare(cl, opts...)
	if err != nil {
		return nil, err
	}
	if err := m.h.awaitJoin(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

// StartShare is JoinShare without waiting. It fails only if the configuration is wrong.
func StartShare(cl *client.Client, opts ...Option) (*ShareMember, error) {
	cfg, err := configure(cl, "share", nil, opts)
	if err != nil {
		return nil, err
	}
	m := &ShareMember{}
	m.h = newHeartbeater(cl, cfg, "share", m)
	m.track(cfg.Topics)
	stop := seam.OnTopology(cl, func(*client.Topology) { m.h.change(func() {}) }) // new metadata may resolve an assigned topic id
	m.h.start(func() {
		stop()
		m.h.change(func() { m.track(nil) })
	})
	return m, nil
}

// track makes the client keep the metadata of the subscribed topics. h.mu is held.
func (m *ShareMember) track(topics []string) {
	seam.AddTopics(m.h.cl, topics...)
	seam.RemoveTopics(m.h.cl, m.topics...)
	m.topics = topics
}

// ID returns the member id, which ShareFetch and ShareAcknowledge need. It never changes.
func (m *ShareMember) ID() string { return m.h.id }

// Assignment returns the partitions to fetch from, sorted.
func (m *ShareMember) Assignment() []TopicPartition {
	m.h.mu.Lock()
	defer m.h.mu.Unlock()
	parts, _ := m.named()
	return parts
}

// named returns the assigned partitions that the client's metadata has, and whether those are all. h.mu is held.
func (m *ShareMember) named() (parts []TopicPartition, all bool) {
	all = true
	for _, t := range m.assigned {
		known := m.h.cl.Topology().TopicByID(t.TopicId)
		for _, p := range t.Partitions {
			if known == nil || int(p) >= len(known.Partitions) {
				all = false
				continue
			}
			parts = append(parts, TopicPartition{Topic: known.Name, Partition: p})
		}
	}
	slices.SortFunc(parts, machine.ComparePartitions)
	return parts, all
}

// Assignments yields the first Assignment that has partitions, and then each change. The loop ends with ctx or with the member, and
// the last error says why.
func (m *ShareMember) Assignments(ctx context.Context) iter.Seq2[[]TopicPartition, error] {
	return func(yield func([]TopicPartition, error) bool) {
		var seen, now []TopicPartition
		for {
			if err := m.h.await(ctx, func() bool { now, _ = m.named(); return !slices.Equal(now, seen) }); err != nil {
				yield(nil, err)
				return
			}
			seen = slices.Clone(now)
			if !yield(now, nil) {
				return
			}
		}
	}
}

// Subscribe changes the subscription to these topics. It does not block.
func (m *ShareMember) Subscribe(topics ...string) (err error) {
	if len(topics) == 0 || slices.Contains(topics, "") {
		return &client.FieldError{Key: "Topics", Reason: "is empty or has an empty name; to leave the group, call Close"}
	}
	m.h.change(func() {
		err = context.Cause(m.h.ctx)
		if err == nil {
			m.track(slices.Clone(topics))
		}
	})
	signal(m.h.wake)
	return err
}

// Context returns a context that ends with the member. Its cause is ErrClosed, or a *GroupError if the group refused the member.
func (m *ShareMember) Context() context.Context { return m.h.ctx }

// Close leaves the group. It takes at most client.CloseTimeout (30 s). Closing the client closes its members first.
func (m *ShareMember) Close() error { return m.h.close() }

// Shutdown is Close with a time limit of your own: the end of ctx.
func (m *ShareMember) Shutdown(ctx context.Context) error { return m.h.shutdown(ctx) }

func (m *ShareMember) heartbeat(ctx context.Context, epoch int32, _ bool) (heartbeatResult, error) {
	h := m.h
	req := message.NewShareGroupHeartbeatRequest()
	req.GroupId = h.cfg.GroupID
	req.MemberId = h.id
	req.MemberEpoch = epoch
	h.mu.Lock()
	req.SubscribedTopicNames = m.topics // always sent, so that each response repeats the assignment and a lost one does no harm
	h.mu.Unlock()
	if h.cfg.Rack != "" {
		req.RackId = &h.cfg.Rack
	}
	raw, err := h.send(ctx, req)
	if err != nil {
		return heartbeatResult{}, err
	}
	resp := raw.(*message.ShareGroupHeartbeatResponse)
	if err := h.responseError(req, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return heartbeatResult{}, err
	}
	h.mu.Lock()
	if resp.Assignment != nil {
		m.assigned = resp.Assignment.TopicPartitions
	}
	parts, all := m.named()
	h.mu.Unlock()
	if !all {
		h.cl.RefreshMetadata()
	}
	return heartbeatResult{resp.MemberEpoch, resp.HeartbeatIntervalMs, len(parts) == 0}, nil
}

func (m *ShareMember) drop(error) { m.assigned = nil }

func (m *ShareMember) drain() bool { return true }
