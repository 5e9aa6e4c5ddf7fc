package console

import (
	"fmt"
	"math"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// brokerConfigs lists the configs of the broker whose id is the page's name.
func (v *view) brokerConfigs() (any, error) {
	id, err := parseInt("broker", v.Name, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	brokers := v.BrokerTable()
	i := slices.IndexFunc(brokers, func(b broker) bool { return b.ID == int32(id) })
	if i < 0 {
		return nil, notFound("the cluster has no broker %d", id)
	}
	if state := brokers[i].State; state != watch.Running && state != watch.Silent {
		return nil, fmt.Errorf("broker %d is %s, and only the broker itself knows its configs", id, state)
	}
	all, err := v.describeConfigs(admin.BrokerConfigs(int32(id)))
	return matching(v, all, func(s facts.Setting) string { return s.Name }, nil), err
}
