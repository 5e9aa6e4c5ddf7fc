package claims

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// RemoveStaticMember removes a static member from a group, if it is in it.
func RemoveStaticMember(ctx context.Context, cl *client.Client, group, instance string) error {
	req := message.NewLeaveGroupRequest()
	req.GroupId = group
	req.Members = []message.MemberIdentity{{GroupInstanceId: &instance}}
	resp, err := cl.Request(ctx, client.Coordinator(client.GroupCoordinator, group).Versions(3, 0), req)
	if err == nil {
		left := resp.(*message.LeaveGroupResponse)
		code := errcode.Code(left.ErrorCode)
		for _, m := range left.Members {
			code = cmp.Or(code, errcode.Code(m.ErrorCode))
		}
		if code == errcode.None || code == errcode.UnknownMemberId || code == errcode.GroupIdNotFound {
			return nil
		}
		err = code
	}
	return fmt.Errorf("consumer: leaving group %q: %w", group, err)
}

// checkSubscription starts a rebalance if a static member of the classic protocol has returned with a topic that no
// member is assigned. The coordinator starts none for a changed subscription (KAFKA-12759).
func (s *membership) checkSubscription(m *groupmember.Member, own []TopicPartition) {
	g := s.g
	topics := g.Config.Subscribed.Load()
	lacking := func() (names []string) {
		for _, t := range g.Config.Client.Topology().Topics() {
			name := t.Name
			has := slices.ContainsFunc(own, func(tp TopicPartition) bool { return tp.Topic == name })
			if topics.Has(name) && len(t.Partitions) > 0 && !has {
				names = append(names, name)
			}
		}
		return names
	}

	generation := m.Generation()
	for wait.Sleep(g.ctx, time.Second) == nil && m.Generation() == generation && len(lacking()) > 0 {
		d, err := groups.Describe(g.ctx, g.Config.Client, g.Config.ID)
		if err != nil && !groups.Refused(err) {
			continue
		}
		if d.Stable && slices.ContainsFunc(lacking(), func(name string) bool { return !d.Assigns(name) }) {
			m.Rejoin("a static member has returned with a topic that no member reads")
		}
		return
	}
}
