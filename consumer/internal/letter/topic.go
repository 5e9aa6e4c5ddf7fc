package letter

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const (
	// firstCheck is the wait before a dead-letter topic is looked up: it may have been created a moment ago.
	firstCheck = 3 * time.Second
	checkEvery = 10 * time.Second
)

// AwaitTopic returns when the dead-letter topic exists, when the first letter would create it, or when ctx ends. It
// creates nothing. It calls report with the reason why no letter can be written, and in the end with "".
func AwaitTopic(ctx context.Context, cl *client.Client, topic string, report func(problem string)) {
	defer report("")
	reported := ""
	for pause := firstCheck; wait.Sleep(ctx, pause) == nil; pause = checkEvery {
		problem, err := checkTopic(ctx, cl, topic)
		switch {
		case err != nil: // the consumer reports brokers that cannot be reached
		case problem == "":
			return
		case problem != reported:
			reported = problem
			report("the dead-letter topic " + topic + " " + problem)
		}
	}
}

func checkTopic(ctx context.Context, cl *client.Client, topic string) (problem string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cl.Config().RequestTimeout)
	defer cancel()
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation, req.Topics = false, []message.MetadataRequestTopic{{Name: &topic}}
	resp, err := cl.Request(ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		return "", err
	}
	metadata := resp.(*message.MetadataResponse)
	for _, t := range metadata.Topics {
		switch code := errcode.Code(t.ErrorCode); code {
		case errcode.UnknownTopicOrPartition:
			if !createsTopics(ctx, cl, metadata) {
				return "does not exist: create it, or the first bad record ends the processing", nil
			}
		case errcode.TopicAuthorizationFailed, errcode.InvalidTopicException:
			return "cannot be written to: " + code.Error(), nil
		}
	}
	return "", nil
}

// createsTopics reports whether both the client and a broker are known to allow the automatic creation of topics.
func createsTopics(ctx context.Context, cl *client.Client, metadata *message.MetadataResponse) bool {
	const key = "auto.create.topics.enable"
	if !cl.Config().AutoCreateTopics || len(metadata.Brokers) == 0 {
		return false
	}
	values, _ := configs.OfBroker(ctx, cl, metadata.Brokers[0].NodeId, key)
	return values[key] == "true"
}
