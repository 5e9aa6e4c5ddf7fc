package api

import (
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// streamsFeature enables the streams protocol of KIP-1071. It is on by default.
const streamsFeature = "streams.version"

// hasStreams reports whether this broker coordinates streams groups.
func (b *Broker) hasStreams() bool {
	return b.Image().Feature(streamsFeature) >= 1 &&
		slices.Contains(b.Config().List("group.coordinator.rebalance.protocols"), "streams")
}

// handleStreamsGroupHeartbeat serves the heartbeat of a streams group member (KIP-1071). It also creates the internal
// topics that the coordinator reports as missing, with the client's permissions.
func handleStreamsGroupHeartbeat(b *Broker, r *request.Request) {
	req := r.Body.(*message.StreamsGroupHeartbeatRequest)
	if !b.hasStreams() {
		r.RespondError(errcode.UnsupportedVersion)
		return
	}
	if text := request.CheckStreamsTopics(request.StreamsTopics(req)); text != "" {
		resp := errresp.ForGroup(r.Body, r.Version,
			errcode.StreamsInvalidTopology).(*message.StreamsGroupHeartbeatResponse)
		resp.ErrorMessage = &text
		r.Respond(resp)
		return
	}
	b.submitToGroup(r, req.GroupId, req, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.RespondError(code)
			return
		}
		result := response.(group.StreamsHeartbeatResult)
		if len(result.Missing) > 0 {
			b.makeStreamsTopics(r, result)
		}
		r.Respond(result.Response)
	})
}

// makeStreamsTopics asks the controller to create missing internal topics, without waiting. A failure appears in the
// status of later heartbeat responses.
func (b *Broker) makeStreamsTopics(r *request.Request, result group.StreamsHeartbeatResult) {
	if !r.MayInstead(acl.Create, acl.ClusterType, acl.ClusterName) {
		var refused []string
		for _, t := range result.Missing {
			if !r.May(acl.Create, acl.TopicType, t.Name) {
				refused = append(refused, t.Name)
			}
		}
		if len(refused) > 0 {
			addToMissing(result.Response, "; Unauthorized to CREATE on topics "+strings.Join(refused, ", ")+".")
			return
		}
	}
	now := r.Received
	if failed := b.streams.failures(result.Missing, now); failed != "" {
		addToMissing(result.Response, "; Creation failed: "+failed+".")
	}
	req := message.NewCreateTopicsRequest()
	req.TimeoutMs = int32(b.Config().Int("request.timeout.ms"))
	req.Topics = b.streams.begin(result.Missing, now)
	if len(req.Topics) == 0 {
		return
	}
	id := r.Body.(*message.StreamsGroupHeartbeatRequest).GroupId
	until := now.Add(2 * time.Duration(result.Response.HeartbeatIntervalMs) * time.Millisecond)
	b.Controller.Submit(req, func(resp message.Response, err error) {
		for i := range req.Topics {
			text := ""
			if err != nil {
				text = err.Error()
			} else if made := resp.(*message.CreateTopicsResponse); i < len(made.Topics) {
				text = failureOf(&made.Topics[i])
			}
			if text != "" {
				b.Logger.Warn("an internal topic of a streams application was not created", "group", id, "topic",
					req.Topics[i].Name, "err", text)
			}
			b.streams.end(req.Topics[i].Name, text, until)
		}
	})
}

func failureOf(t *message.CreatableTopicResult) string {
	switch code := errcode.Code(t.ErrorCode); {
	case code == errcode.None || code == errcode.TopicAlreadyExists:
		return ""
	case request.OrEmpty(t.ErrorMessage) != "":
		return *t.ErrorMessage
	default:
		return code.Name()
	}
}

// missingInternalTopics is the status code of a streams group that waits for internal topics.
const missingInternalTopics int8 = 3

func addToMissing(resp *message.StreamsGroupHeartbeatResponse, text string) {
	for i := range resp.Status {
		if resp.Status[i].StatusCode == missingInternalTopics {
			resp.Status[i].StatusDetail += text
		}
	}
}
