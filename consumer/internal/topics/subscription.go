package topics

import (
	"regexp"
	"slices"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Subscription is a list of topics or a pattern. It does not change.
type Subscription struct {
	Topics          []string
	Pattern         *regexp.Regexp // in place of Topics; it matches whole names
	RE2             string         // Pattern as it was given
	excludeInternal bool
}

// Matching returns the subscription to all topics whose whole name matches an expression.
func Matching(re2 string, excludeInternal bool) (*Subscription, error) {
	pattern, err := regexp.Compile("^(?:" + re2 + ")$")
	if err != nil {
		return nil, err
	}
	return &Subscription{Pattern: pattern, RE2: re2, excludeInternal: excludeInternal}, nil
}

// Has reports whether the subscription covers a topic.
func (s *Subscription) Has(name string) bool {
	return slices.Contains(s.Topics, name) || (s.Pattern != nil && s.Pattern.MatchString(name))
}

// matches reports whether a topic of a Metadata response is one to read. The topic has a name.
func (s *Subscription) matches(t *message.MetadataResponseTopic) bool {
	hidden := t.IsInternal && s.excludeInternal
	return errcode.Code(t.ErrorCode) == errcode.None && !hidden && s.Has(*t.Name)
}
