package former

import (
	"cmp"
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const (
	// awayEpoch is the epoch of a static member of KIP-848 that has closed in order.
	awayEpoch = -2
	// consumerType is the MemberType of a member that speaks KIP-848 itself.
	consumerType = 1
	// batchedLeave is the first version of LeaveGroup with a list of members (Apache Kafka 2.4).
	batchedLeave = 3
)

// Coordinator sends requests about one group to its coordinator, each of them once.
type Coordinator struct {
	Client *client.Client
	Group  string
	Broker int32
	Class  seam.Purpose // of the connection
}

// Unsupported reports whether an error means that the cluster does not have a request, or has it switched off.
func Unsupported(err error) bool {
	return errors.Is(err, errcode.UnsupportedVersion) || errors.Is(err, client.ErrUnsupportedVersion)
}

// ConsumerMembers returns the members of a group of KIP-848. Any other group fails with GroupIdNotFound.
func (c Coordinator) ConsumerMembers(ctx context.Context) (members []Member, err error) {
	const withMemberTypes = 1 // Apache Kafka 4.0, as for the heartbeats that a member sends
	req := message.NewConsumerGroupDescribeRequest()
	req.GroupIds = []string{c.Group}
	resp, err := c.request(ctx, req, withMemberTypes)
	if err != nil {
		return nil, err
	}

	for _, g := range resp.(*message.ConsumerGroupDescribeResponse).Groups {
		err = errcode.Code(g.ErrorCode).Err()
		for _, m := range g.Members {
			mayReturn := m.InstanceId != nil && (m.MemberEpoch == awayEpoch || m.MemberType != consumerType)
			members = append(members, Member{ID: m.MemberId, ClientID: m.ClientId, Host: m.ClientHost, MayReturn: mayReturn})
		}
	}
	return members, err
}

// ClassicMembers returns the members of a classic group. A group that does not exist has none.
func (c Coordinator) ClassicMembers(ctx context.Context) (members []Member, err error) {
	const withInstanceIDs = 4
	req := message.NewDescribeGroupsRequest()
	req.Groups = []string{c.Group}
	resp, err := c.request(ctx, req, withInstanceIDs)
	if err != nil {
		return nil, err
	}

	for _, g := range resp.(*message.DescribeGroupsResponse).Groups {
		if code := errcode.Code(g.ErrorCode); code != errcode.GroupIdNotFound {
			err = code.Err()
		}
		for _, m := range g.Members {
			members = append(members, Member{ID: m.MemberId, ClientID: m.ClientId, Host: m.ClientHost,
				MayReturn: m.GroupInstanceId != nil})
		}
	}
	return members, err
}

// Remove removes members from the group. One that has left already is no error. The request has no instance ids, so it
// cannot hit the successor of a static member, however late it arrives.
func (c Coordinator) Remove(ctx context.Context, ids []string) error {
	req := message.NewLeaveGroupRequest()
	req.GroupId = c.Group
	for _, id := range ids {
		req.Members = append(req.Members, message.MemberIdentity{MemberId: id, Reason: new("a new process has the same client id")})
	}
	resp, err := c.request(ctx, req, batchedLeave)
	if err != nil {
		return err
	}

	left := resp.(*message.LeaveGroupResponse)
	err = unlessGone(left.ErrorCode)
	for _, m := range left.Members {
		err = cmp.Or(err, unlessGone(m.ErrorCode))
	}
	return err
}

func unlessGone(number int16) error {
	code := errcode.Code(number)
	if code == errcode.UnknownMemberId || code == errcode.GroupIdNotFound {
		return nil
	}
	return code.Err()
}

func (c Coordinator) request(ctx context.Context, req message.Request, minVersion int16) (message.Response, error) {
	call := &seam.Call{Key: req.Key(), MinVersion: minVersion, Append: req.AppendTo, CoordinatorKey: c.Group}
	reply, err := seam.IssueAndWait(ctx, c.Client, c.Broker, c.Class, call)
	if err != nil {
		return nil, err
	}
	return seam.Answer(req, reply)
}
