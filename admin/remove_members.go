package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// MemberIdentity names a member of a group. Set one field: ID works for every member, InstanceID (group.instance.id) for
// static ones.
type MemberIdentity struct {
	ID         string
	InstanceID string
}

// String returns the instance id, or else the member id.
func (m MemberIdentity) String() string {
	if m.InstanceID != "" {
		return m.InstanceID
	}
	return m.ID
}

// RemovedMember is a row of RemoveMembers.
type RemovedMember struct {
	MemberIdentity
	Err error
}

// String returns the member, or the error.
func (r RemovedMember) String() string {
	return rowString(r.MemberIdentity, r.Err, "")
}

// reasonLimit is the most characters that Kafka's clients send as a reason.
const reasonLimit = 255

// RemoveMembers removes members from a group. The other members get their partitions. A member that still runs joins again.
// The reason is for the coordinator's log. Brokers before 2.4 remove only one member per call, by its ID.
func (a *Admin) RemoveMembers(ctx context.Context, group, reason string, members ...MemberIdentity) ([]RemovedMember, error) {
	members = unique(members)
	if len(members) == 0 {
		return nil, outcome(ctx, nil) // a request without members would be an error of its own
	}
	fullReason := "member was removed by an admin"
	if reason != "" {
		fullReason += ": " + reason
	}
	if r := []rune(fullReason); len(r) > reasonLimit {
		fullReason = string(r[:reasonLimit])
	}
	req := message.NewLeaveGroupRequest()
	req.GroupId = group
	for _, m := range members {
		id := message.MemberIdentity{MemberId: m.ID, Reason: &fullReason}
		if m.InstanceID != "" {
			id.GroupInstanceId = new(m.InstanceID)
		}
		req.Members = append(req.Members, id)
	}
	rows, errs := make([]RemovedMember, len(members)), make([]error, len(members))
	resp, err := request[*message.LeaveGroupResponse](ctx, a, coordinatorOf(group), adapt(req, adaptLeaveGroup))
	for i, m := range members {
		if err != nil {
			errs[i] = err
		} else if resp.Members != nil { // before version 3 there is only the top-level error code
			errs[i] = removedError(group, m, resp.Members)
		}
		rows[i] = RemovedMember{m, errs[i]}
	}
	return rows, outcome(ctx, errs)
}

// removedError returns the error of one member from a LeaveGroup response.
func removedError(group string, m MemberIdentity, results []message.MemberResponse) error {
	const op = "remove from group"
	for _, r := range results {
		sameInstance := m.InstanceID != "" && text(r.GroupInstanceId) == m.InstanceID
		sameMember := m.InstanceID == "" && r.MemberId == m.ID
		if sameInstance || sameMember {
			hint := ""
			if c := errcode.Code(r.ErrorCode); c == errcode.UnknownMemberId || c == errcode.FencedInstanceId {
				hint = "the group has no such member now: use DescribeGroups to see its members"
			}
			return rowError(op, group+" the member "+m.String(), r.ErrorCode, &hint)
		}
	}
	return leftOut(op, group+" the member "+m.String())
}

// RemoveAllMembers removes the current members of a group.
func (a *Admin) RemoveAllMembers(ctx context.Context, group, reason string) ([]RemovedMember, error) {
	groups, err := a.DescribeGroups(ctx, group)
	if err != nil {
		return nil, err
	}
	var members []MemberIdentity
	for _, m := range groups[0].Members {
		if m.InstanceID != "" {
			members = append(members, MemberIdentity{InstanceID: m.InstanceID})
		} else {
			members = append(members, MemberIdentity{ID: m.ID})
		}
	}
	return a.RemoveMembers(ctx, group, reason, members...)
}

// coordinatorOf returns the target for a group's coordinator.
func coordinatorOf(group string) client.Target {
	return client.Coordinator(client.GroupCoordinator, group)
}
