package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// alterRules is what brokers and controllers decide differently about a request that alters configurations.
type alterRules struct {
	repeated string // what is said of a resource that is mentioned twice
	// check says what is not for the controller: refusals, and with code None what is done. nil: the controller is to do it.
	check func(r config.Resource, i int) *apiError
}

const (
	repeatedAtBroker     = "Each resource must appear at most once."
	repeatedAtController = "Duplicate resource."
)

// splitResources sorts the resources of a request that alters configurations: check says what the broker refuses, or has done
// itself (code None), and nil for what the controller is to do. join puts the controller's rows between the broker's own,
// in the order of the request.
func splitResources[Resource, Row any](named []config.Resource, resources []Resource, a alterRules,
	row func(config.Resource, *apiError) Row) (forward []Resource, join func(controlled []Row) []Row) {
	results := make([]*apiError, len(named))
	rejectRepeated(named, results, a.repeated)
	for i := range named {
		if results[i] == nil {
			results[i] = a.check(named[i], i)
		}
		if results[i] == nil {
			forward = append(forward, resources[i])
		}
	}
	return forward, func(controlled []Row) (rows []Row) {
		for i, a := range results {
			if a == nil {
				rows, controlled = append(rows, controlled[0]), controlled[1:]
				continue
			}
			rows = append(rows, row(named[i], a))
		}
		return rows
	}
}

func (f *apiError) message() *string {
	if f.code == errcode.None || f.text == "" {
		return nil
	}
	return &f.text
}

// rejectRepeated refuses every mention of a resource that is mentioned twice.
func rejectRepeated(resources []config.Resource, results []*apiError, text string) {
	first := make(map[config.Resource]int, len(resources))
	for i, r := range resources {
		if at, ok := first[r]; ok {
			results[at] = apiErrorf(errcode.InvalidRequest, "%s", text)
			results[i] = results[at]
			continue
		}
		first[r] = i
	}
}
