package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ResourceType is a kind of thing with configurations. The numbers are Kafka's.
type ResourceType int8

// The kinds of resources.
const (
	TopicResource         ResourceType = 2
	BrokerResource        ResourceType = 4
	BrokerLoggerResource  ResourceType = 8
	ClientMetricsResource ResourceType = 16
	GroupResource         ResourceType = 32
)

// String returns Kafka's name of the kind, in lower case.
func (t ResourceType) String() string {
	switch t {
	case TopicResource:
		return "topic"
	case BrokerResource:
		return "broker"
	case BrokerLoggerResource:
		return "broker-logger"
	case ClientMetricsResource:
		return "client-metrics"
	case GroupResource:
		return "group"
	}
	return fmt.Sprintf("resource type %d", int8(t))
}

// Resource is a topic, a broker or another thing with configurations. TopicConfigs, BrokerConfigs and AllBrokersConfigs make
// one.
type Resource struct {
	Type ResourceType
	Name string
}

// TopicConfigs means the configurations of a topic.
func TopicConfigs(topic string) Resource { return Resource{TopicResource, topic} }

// GroupConfigs names the configs of a group, such as share.auto.offset.reset. The group need not exist yet. It needs brokers from 4.0 on.
func GroupConfigs(group string) Resource { return Resource{GroupResource, group} }

// BrokerConfigs means the configurations of one broker.
func BrokerConfigs(id int32) Resource { return Resource{BrokerResource, strconv.Itoa(int(id))} }

// AllBrokersConfigs means the configurations that are set for all brokers while they run.
func AllBrokersConfigs() Resource { return Resource{BrokerResource, ""} }

// String returns the kind and the name.
func (r Resource) String() string {
	if r == AllBrokersConfigs() {
		return "all brokers"
	}
	return fmt.Sprintf("%s %q", r.Type, r.Name)
}

// target returns the broker to send a resource's request to. Only a broker itself knows its own configurations and
// loggers.
func (r Resource) target() client.Target {
	if r.Type == BrokerResource || r.Type == BrokerLoggerResource {
		if id, err := strconv.ParseInt(r.Name, 10, 32); err == nil {
			return client.Broker(int32(id))
		}
	}
	return client.AnyBroker() // it also reports the error if a broker's name is not a number
}

// ListConfigResources returns the resources of these kinds that have configurations; without arguments, of all kinds. It
// needs brokers from 4.1 on. Brokers from 3.7 on support only ClientMetricsResource.
func (a *Admin) ListConfigResources(ctx context.Context, kinds ...ResourceType) ([]Resource, error) {
	req := message.NewListConfigResourcesRequest()
	for _, k := range kinds {
		req.ResourceTypes = append(req.ResourceTypes, int8(k))
	}
	resp, err := request[*message.ListConfigResourcesResponse](ctx, a, client.AnyBroker(),
		adapt(req, adaptListConfigResources))
	if err != nil {
		return nil, err
	}
	rows := make([]Resource, 0, len(resp.ConfigResources))
	for _, r := range resp.ConfigResources {
		rows = append(rows, Resource{ResourceType(r.ResourceType), r.ResourceName})
	}
	return rows, nil
}

// atTargets calls send side by side for the targets of the resources with the indexes in left. send gets the indexes of
// its target's resources.
func (a *Admin) atTargets(resources []Resource, left []int, send func(to client.Target, some []int)) {
	byTarget := map[client.Target][]int{}
	var targets []client.Target
	for _, i := range left {
		t := resources[i].target()
		if byTarget[t] == nil {
			targets = append(targets, t)
		}
		byTarget[t] = append(byTarget[t], i)
	}
	a.sideBySide(len(targets), func(n int) { send(targets[n], byTarget[targets[n]]) })
}
