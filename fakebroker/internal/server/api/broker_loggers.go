package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func describeLoggers(all *loggers.Set, only config.Only) (found []config.Description) {
	for _, name := range all.Names() {
		if only == nil || only[name] {
			found = append(found, config.Description{Name: name, Value: new(all.Level(name)),
				Source: config.DynamicLoggerSource})
		}
	}
	return found
}

// alterLoggers changes all the given log levels or none. It never returns nil, so nothing is forwarded to the
// controller.
func alterLoggers(all *loggers.Set, ops []message.IncrementalAlterConfigsRequestAlterableConfig,
	validateOnly bool) *apiError {
	for _, op := range ops {
		level := request.OrEmpty(op.Value)
		switch {
		case op.ConfigOperation == alterAppend || op.ConfigOperation == alterSubtract:
			name := map[int8]string{alterAppend: "APPEND", alterSubtract: "SUBTRACT"}[op.ConfigOperation]
			return apiErrorf(errcode.InvalidRequest, "%s operation is not allowed for the BROKER_LOGGER resource", name)
		case op.ConfigOperation != alterSet && op.ConfigOperation != alterDelete:
			return apiErrorf(errcode.InvalidRequest,
				"Unknown operation type %d is not allowed for the BROKER_LOGGER resource", op.ConfigOperation)
		case !all.Exists(op.Name):
			return apiErrorf(errcode.InvalidConfig, "Logger %s does not exist!", op.Name)
		case op.ConfigOperation == alterDelete && op.Name == loggers.Root:
			return apiErrorf(errcode.InvalidRequest, "Removing the log level of the root logger is not allowed")
		case op.ConfigOperation == alterSet && !loggers.Valid(level):
			return apiErrorf(errcode.InvalidConfig, "Cannot set the log level of %s to %s as it is not a supported log level. "+
				"Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN",
				op.Name, level)
		}
	}
	for _, op := range ops {
		switch {
		case validateOnly:
		case op.ConfigOperation == alterDelete:
			all.Change(op.Name, "")
		default:
			all.Change(op.Name, *op.Value)
		}
	}
	return &apiError{}
}
