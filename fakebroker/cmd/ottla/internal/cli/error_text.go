package cli

import (
	"errors"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/text"
)

// ErrorText returns the message with which a command ends. args are the words of its command line.
//
// Streams.Escaped keeps line ends, because a message may have several lines. So those in names are escaped here, where
// the parts of the error are still known.
func ErrorText(err error, args []string) string {
	message := err.Error()
	escape := func(part string) {
		if strings.TrimSpace(part) != "" && strings.Contains(part, "\n") {
			message = strings.ReplaceAll(message, part, text.Escape(part))
		}
	}
	forEachOneLiner(err, escape)
	for _, arg := range args {
		if _, value, attached := strings.Cut(arg, "="); attached && strings.HasPrefix(arg, "-") {
			arg = value
		}
		escape(arg)
	}
	return WithoutGo(message) + partitionLimit(err)
}

// forEachOneLiner calls yield with the parts of an error's text that are meant as one line: the errors of package
// admin, and the context in front of a wrapped error.
func forEachOneLiner(err error, yield func(string)) {
	switch e := err.(type) {
	case *admin.Error, *admin.ActiveGroupError:
		yield(e.Error())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			forEachOneLiner(inner, yield)
		}
	default:
		if inner := errors.Unwrap(err); inner != nil {
			if context, wraps := strings.CutSuffix(err.Error(), inner.Error()); wraps {
				yield(context)
			}
			forEachOneLiner(inner, yield)
		}
	}
}

// partitionLimit returns a line with the number that Kafka's errors about too many partitions leave out, or "".
func partitionLimit(err error) string {
	message := strings.ToLower(err.Error())
	creates := strings.Contains(message, "create topic") || strings.Contains(message, "create partitions")
	if !errors.Is(err, errcode.PolicyViolation) || !strings.Contains(message, "excessively large") || !creates {
		return ""
	}
	return "\nottla: one request creates at most 10,000 partitions, topics and topic configs together: " +
		"create fewer, and add partitions with 'ottla topics alter'"
}
