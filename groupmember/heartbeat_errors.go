package groupmember

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// configure applies the options of a member of a share group or a streams group. It refuses those that only consumer groups have.
// sources are the topics of a topology.
func configure(cl *client.Client, kind string, sources []string, opts []Option) (Config, error) {
	c := DefaultConfig()
	for _, o := range opts {
		if o != nil {
			o(&c)
		}
	}
	if cl == nil {
		return c, errors.New("groupmember: the client is nil")
	}
	refuse := func(set bool, key, why string) {
		if set {
			c.problems = append(c.problems, &client.FieldError{Key: key, Reason: "has no meaning in a " + kind + " group: " + why})
		}
	}
	refuse(c.Pattern != "", "Pattern", "name the topics")
	refuse(c.ownAssignors() || c.RemoteAssignor != "", "partition.assignment.strategy", "the broker chooses the assignor")
	refuse(c.Protocol != ProtocolAuto, "group.protocol", "there is one protocol")
	refuse(c.Listener != nil || c.OnEnd != nil, "Listener", "use the loop and the Context of the member")
	refuse(c.RemoveFormerMembers, "RemoveFormerMembers", "Kafka removes members on request only from consumer groups")
	refuse(kind == "share" && c.InstanceID != "", "group.instance.id", "its members are all alike")
	refuse(kind == "streams" && len(c.Topics) > 0, "Topics", "the topology names them")
	c.Topics = append(sources, c.Topics...)
	if err := c.Validate(); err != nil {
		return c, fmt.Errorf("groupmember: %w", err)
	}
	return c, nil
}

// explain returns the group's rejection of the member as a *GroupError with a hint.
func (h *heartbeater) explain(ctx context.Context, err error) error {
	e := &GroupError{Group: h.cfg.GroupID, Op: "join", Err: err}
	errors.As(err, &e)
	switch {
	case errors.Is(err, client.ErrUnsupportedVersion), errors.Is(err, errcode.UnsupportedVersion):
		level, _, _ := h.cl.Feature(h.kind + ".version")
		e.Hint = fmt.Sprintf("the cluster has %[1]s.version %[2]d; %[1]s groups need Apache Kafka 4.2 and %[1]s.version 1", h.kind, level)
		if h.kind == "share" {
			e.Hint += " (dead letters 2)"
		}
	case errors.Is(err, errcode.GroupIdNotFound):
		e.Hint = fmt.Sprintf("it is %s, and this member needs a %s group: use another name, or delete the group", h.otherKind(ctx), h.kind)
	case errors.Is(err, errcode.GroupMaxSizeReached):
		e.Hint = "see the broker's group." + h.kind + ".max.size"
	case errors.Is(err, errcode.FencedInstanceId):
		e.Err = fmt.Errorf("%w: %w", ErrFenced, e.Err)
	case strings.Contains(e.Text, "Topology updates"), errors.Is(err, errcode.StreamsInvalidTopologyEpoch), errors.Is(err, errcode.StreamsTopologyFenced):
		e.Hint = "the group has another topology: delete the group, or use another name"
	case strings.Contains(e.Text, "Regular expressions"):
		e.Hint = "name the topics in Sources"
	}
	return e
}

// topicsOf lists the topics for which a request may have been denied. The response names none.
func (h *heartbeater) topicsOf(req message.Request) string {
	if share, ok := req.(*message.ShareGroupHeartbeatRequest); ok {
		return strings.Join(share.SubscribedTopicNames, ", ")
	}
	return strings.Join(h.cfg.Topics, ", ") + ", and the internal topics of its topology"
}

// otherKind looks up the type of the existing group with this group id, for an error message.
func (h *heartbeater) otherKind(ctx context.Context) string {
	if resp, err := h.send(ctx, message.NewListGroupsRequest()); err == nil {
		for _, g := range resp.(*message.ListGroupsResponse).Groups {
			if g.GroupId == h.cfg.GroupID && g.GroupType != "" {
				return "a " + strings.ToLower(g.GroupType) + " group"
			}
		}
	}
	return "a group of another kind"
}
