package claims

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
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
