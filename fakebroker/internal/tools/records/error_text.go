package records

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// insideAddr matches the address in memory at which the console of 'ottla dev' reaches a broker, with the words that
// name the same broker before it.
var insideAddr = lazy.Regexp(`(?:(?:the )?broker (?:\d+ )?(?:at )?)?(?:\(ottla-(\d+):9089\)|\bottla-(\d+):9089\b)`)

var inMemoryDial = lazy.Regexp(`dial memory \S+ (connect: )?`)

// ErrorText returns the text of an error for a page. It names a broker by its id if its address exists only in memory.
func ErrorText(err error) string {
	text := err.Error()
	if !insideAddr().MatchString(text) {
		return text
	}
	text, _, _ = strings.Cut(text, "; hint: ") // it is about addresses that a user has configured
	return insideAddr().ReplaceAllString(inMemoryDial().ReplaceAllString(text, ""), "broker $1$2")
}
