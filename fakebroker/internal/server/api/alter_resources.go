package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// alterRules are the points in which brokers and controllers treat a request to alter configs differently.
type alterRules struct {
	repeated string // the error message for a resource that is named twice
	// check handles the i-th resource locally. It returns an error, or code None if it has applied the change itself.
	// Nil forwards the resource to the controller.
	check func(r config.Resource, i int) *apiError
}

const (
	repeatedAtBroker     = "Each resource must appear at most once."
	repeatedAtController = "Duplicate resource."
)

// An alterResult is the result for one resource. Both types have the same fields, so they convert.
type alterResult interface {
	message.AlterConfigsResponseAlterConfigsResourceResponse |
		message.IncrementalAlterConfigsResponseAlterConfigsResourceResponse
}

// splitResources runs the local checks of a request to alter configs, and returns the resources to forward to the
// controller. join merges the controller's results with the local ones, in the order of the request.
func splitResources[Row alterResult, Resource any](named []config.Resource, resources []Resource,
	a alterRules) (forward []Resource, join func(controlled []Row) []Row) {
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
			rows = append(rows, Row(message.AlterConfigsResponseAlterConfigsResourceResponse{ErrorCode: int16(a.code),
				ErrorMessage: a.message(), ResourceType: int8(named[i].Type), ResourceName: named[i].Name}))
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

// rejectRepeated sets an error for every occurrence of a resource that is named twice.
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
