package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// alterer is what brokers and controllers decide differently about a request that alters configurations.
type alterer struct {
	repeated string // what is said of a resource that is mentioned twice
	// check says what is not for the controller: refusals, and with code None what is done. nil: the controller is to do it.
	check func(r config.Resource, i int) *refusal
}

const (
	repeatedAtBroker     = "Each resource must appear at most once."
	repeatedAtController = "Duplicate resource."
)

// divided sorts the resources of a request that alters configurations: check says what the broker refuses, or has done
// itself (code None), and nil for what the controller is to do. join puts the controller's rows between the broker's own,
// in the order of the request.
func divided[Resource, Row any](named []config.Resource, resources []Resource, a alterer,
	row func(config.Resource, *refusal) Row) (forward []Resource, join func(controlled []Row) []Row) {
	answers := make([]*refusal, len(named))
	refuseRepeated(named, answers, a.repeated)
	for i := range named {
		if answers[i] == nil {
			answers[i] = a.check(named[i], i)
		}
		if answers[i] == nil {
			forward = append(forward, resources[i])
		}
	}
	return forward, func(controlled []Row) (rows []Row) {
		for i, a := range answers {
			if a == nil {
				rows, controlled = append(rows, controlled[0]), controlled[1:]
				continue
			}
			rows = append(rows, row(named[i], a))
		}
		return rows
	}
}

func (f *refusal) message() *string {
	if f.code == errcode.None || f.text == "" {
		return nil
	}
	return &f.text
}

// refuseRepeated refuses every mention of a resource that is mentioned twice.
func refuseRepeated(resources []config.Resource, answers []*refusal, text string) {
	first := make(map[config.Resource]int, len(resources))
	for i, r := range resources {
		if at, ok := first[r]; ok {
			answers[at] = refusef(errcode.InvalidRequest, "%s", text)
			answers[i] = answers[at]
			continue
		}
		first[r] = i
	}
}
