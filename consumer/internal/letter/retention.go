package letter

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/wire/message"
)

// retentionCheck is how long Run waits for the configs of its retry topics.
const retentionCheck = 5 * time.Second

// CheckRetention rejects retry topics that would delete records before they are due. If the configs cannot be read, it
// returns nil. It stops waiting when ctx or quit ends.
func CheckRetention(ctx, quit context.Context, cl *client.Client, topics []retry.Topic) error {
	stageOf := func(name string) int {
		return slices.IndexFunc(topics, func(t retry.Topic) bool { return t.Name == name })
	}
	ctx, cancel := context.WithTimeout(ctx, retentionCheck)
	defer cancel()
	defer context.AfterFunc(quit, cancel)()
	const topicResource = 2
	req := message.NewDescribeConfigsRequest()
	for i, t := range topics {
		if stageOf(t.Name) == i {
			req.Resources = append(req.Resources, message.DescribeConfigsResource{ResourceType: topicResource, ResourceName: t.Name,
				ConfigurationKeys: []string{"retention.ms", "cleanup.policy"}})
		}
	}
	resp, err := cl.Request(ctx, client.AnyBroker(), req)
	if err != nil {
		return nil
	}
	for _, topic := range resp.(*message.DescribeConfigsResponse).Results {
		i := stageOf(topic.ResourceName)
		for _, config := range topic.Configs {
			if i < 0 || config.Value == nil {
				continue
			}
			t, value := topics[i], *config.Value
			ms, err := strconv.ParseInt(value, 10, 64)
			tooShort := err == nil && ms >= 0 && ms <= t.Delay.Milliseconds()
			if config.Name == "retention.ms" && tooShort {
				return fmt.Errorf("consumer: Run: RetryTopic %s has retention.ms=%d, "+
					"so records are deleted before their delay of %s is over: raise retention.ms", t.Name, ms, t.Delay)
			}
			if config.Name == "cleanup.policy" && strings.Contains(value, "compact") {
				return fmt.Errorf("consumer: Run: RetryTopic %s has cleanup.policy=%s, "+
					"so a waiting record is deleted by the next one with its key: set cleanup.policy=delete", t.Name, value)
			}
		}
	}
	return nil
}
