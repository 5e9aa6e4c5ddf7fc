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

// Problem says why the dead-letter topic will not take a letter. The zero value means that it will.
type Problem struct {
	Text string
	// Certain is false if the broker may still create the topic: its configs could not be read.
	Certain bool
}

// AwaitTopic returns when the dead-letter topic exists, when the first letter would create it, or when ctx ends. It
// creates nothing. It calls report with each new problem, and in the end with none.
func AwaitTopic(ctx context.Context, cl *client.Client, topic string, report func(Problem)) {
	defer report(Problem{})
	var reported Problem
	for pause := firstCheck; wait.Sleep(ctx, pause) == nil; pause = checkEvery {
		problem, err := checkTopic(ctx, cl, topic)
		switch {
		case err != nil: // the consumer reports brokers that cannot be reached
		case problem.Text == "":
			return
		case problem != reported:
			reported = problem
			problem.Text = "the dead-letter topic " + topic + " " + problem.Text
			report(problem)
			if !problem.Certain {
				return
			}
		}
	}
}

func checkTopic(ctx context.Context, cl *client.Client, topic string) (Problem, error) {
	ctx, cancel := context.WithTimeout(ctx, cl.Config().RequestTimeout)
	defer cancel()
	req := message.NewMetadataRequest()
	req.AllowAutoTopicCreation, req.Topics = false, []message.MetadataRequestTopic{{Name: &topic}}
	resp, err := cl.Request(ctx, client.AnyBroker().Versions(1, 0), req)
	if err != nil {
		return Problem{}, err
	}
	metadata := resp.(*message.MetadataResponse)
	for _, t := range metadata.Topics {
		switch code := errcode.Code(t.ErrorCode); code {
		case errcode.UnknownTopicOrPartition:
			return missing(ctx, cl, metadata), nil
		case errcode.TopicAuthorizationFailed, errcode.InvalidTopicException:
			return Problem{"cannot be written to: " + code.Error(), true}, nil
		}
	}
	return Problem{}, nil
}

// missing returns the problem of a topic that does not exist. There is none if the first letter creates it.
func missing(ctx context.Context, cl *client.Client, metadata *message.MetadataResponse) Problem {
	const key = "auto.create.topics.enable"
	creates := "false"
	if cl.Config().AutoCreateTopics && len(metadata.Brokers) > 0 {
		values, _ := configs.OfBroker(ctx, cl, metadata.Brokers[0].NodeId, key)
		creates = values[key]
	}
	switch creates {
	case "true":
		return Problem{}
	case "false":
		return Problem{"does not exist: create it, or the first bad record stops the processing", true}
	}
	return Problem{Text: "does not exist: create it, unless the brokers create topics by themselves"}
}
