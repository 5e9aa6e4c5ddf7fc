package doctor

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// checkPermissions checks the permissions that --read, --write and --group name.
func (v *checker) checkPermissions(ctx context.Context) error {
	topics, err := v.Admin.ListTopics(ctx)
	if err != nil {
		return v.failed("topics", err)
	}
	if len(topics) == 0 {
		v.ok("topics", "%s sees no topic: there is none, or ACLs do not allow DESCRIBE on any", v.principal)
	} else {
		v.ok("topics", "%s sees %s", v.principal, cli.Count(len(topics), "topic"))
	}
	for _, topic := range v.cmd.Read {
		if err := v.checkTopic(ctx, acl.Read, topic); err != nil {
			return err
		}
	}
	for _, topic := range v.cmd.Write {
		if err := v.checkTopic(ctx, acl.Write, topic); err != nil {
			return err
		}
	}
	for _, group := range v.cmd.Group {
		if strings.Contains(group, ",") {
			v.Notef("-g %s is one group: repeat -g to check several", group)
		}
		if err := v.checkGroup(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

// checkTopic checks an operation against the topic's authorized operations in Metadata. It reads and writes no records.
func (v *checker) checkTopic(ctx context.Context, o acl.Operation, topic string) error {
	req := message.NewMetadataRequest()
	req.Topics = []message.MetadataRequestTopic{{Name: &topic}}
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	resp, err := v.Client.Request(ctx, client.AnyBroker().Versions(8, 0), req)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		return v.ok("permission", "brokers before 2.3 do not report who may %s topic %s", o, topic)
	}
	if err != nil {
		return v.failed("permission", err)
	}
	for _, t := range resp.(*message.MetadataResponse).Topics {
		switch code := errcode.Code(t.ErrorCode); {
		case code == errcode.TopicAuthorizationFailed:
			return v.denied(acl.Describe, o, acl.Topic(topic))
		case code != errcode.None:
			err := v.TopicError(ctx, topic, code)
			what, advice, _ := strings.Cut(err.Error(), "\nottla: ")
			return v.report(finding{step: "permission", err: errors.New(what), advice: advice, code: cli.ExitFailed})
		case t.TopicAuthorizedOperations&(1<<o) == 0:
			return v.denied(o, o, acl.Topic(topic))
		}
	}
	return v.ok("permission", "%s may %s %s", v.principal, o, acl.Topic(topic))
}

// checkGroup sends a heartbeat for an unknown member. The broker authorizes it before it looks for the member.
func (v *checker) checkGroup(ctx context.Context, group string) error {
	req := message.NewHeartbeatRequest()
	req.GroupId = group
	req.MemberId = "ottla-doctor"
	req.GenerationId = -1
	_, err := v.Client.Request(ctx, client.Coordinator(client.GroupCoordinator, group), req)
	switch {
	case errors.Is(err, errcode.GroupAuthorizationFailed):
		return v.denied(acl.Read, acl.Read, acl.Group(group))
	case errors.Is(err, errcode.UnknownMemberId):
		return v.ok("permission", "%s may %s %s", v.principal, acl.Read, acl.Group(group))
	}
	return v.failed("permission", err)
}

// denied reports a missing permission, with the command that grants it.
func (v *checker) denied(missing, wanted acl.Operation, r acl.Resource) error {
	who, what := v.principal, strings.ToLower(r.Type.String())+":"+r.Name
	if !strings.HasPrefix(who, "User:") {
		who = "User:NAME"
	}
	return v.report(finding{step: "permission", err: fmt.Errorf("%s may not %s %s", v.principal, missing, r), code: cli.ExitFailed,
		advice: fmt.Sprintf("an administrator can allow it: ottla acls set %s %s %s", who, strings.ToLower(wanted.String()), what)})
}
