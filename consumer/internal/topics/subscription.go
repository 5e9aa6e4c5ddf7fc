package topics

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Subscription is a list of topics, a pattern, or both. It does not change.
type Subscription struct {
	Topics  []string
	Pattern *regexp.Regexp // matches whole names; nil if there is none
	RE2     string         // Pattern as it was given

	except          []*regexp.Regexp // names that Pattern does not cover
	excludeInternal bool
}

// Matching returns the subscription to all topics whose whole name matches re2, and none of except.
func Matching(re2 string, except []string, excludeInternal bool) (*Subscription, error) {
	var all []*regexp.Regexp
	for _, text := range append([]string{re2}, except...) {
		whole, err := compileWhole(text)
		if err != nil {
			return nil, err
		}
		all = append(all, whole)
	}
	return &Subscription{Pattern: all[0], RE2: re2, except: all[1:], excludeInternal: excludeInternal}, nil
}

// compileWhole compiles re2 so that it must match a whole name.
func compileWhole(re2 string) (*regexp.Regexp, error) {
	whole, err := regexp.Compile("^(?:" + re2 + ")$")
	if _, invalid := regexp.Compile(re2); err != nil && invalid == nil {
		return regexp.Compile("^(?:" + re2 + `\E)$`) // an open \Q has quoted the end
	}
	return whole, err
}

// Mixed reports whether the subscription is more than a list, and more than one expression.
func (s *Subscription) Mixed() bool { return s.Pattern != nil && len(s.Topics)+len(s.except) > 0 }

// Has reports whether the subscription covers a topic.
func (s *Subscription) Has(name string) bool {
	matches := func(r *regexp.Regexp) bool { return r != nil && r.MatchString(name) }
	return slices.Contains(s.Topics, name) || (matches(s.Pattern) && !slices.ContainsFunc(s.except, matches))
}

// NoMatch is the sentence for a pattern without topics.
func (s *Subscription) NoMatch() string {
	return fmt.Sprintf("no topic matches the pattern %q; it must match the whole name, as logs-.* does", s.RE2)
}

// matches reports whether a topic of a Metadata response is one to read. The topic has a name.
func (s *Subscription) matches(t *message.MetadataResponseTopic) bool {
	hidden := t.IsInternal && s.excludeInternal && !slices.Contains(s.Topics, *t.Name)
	return errcode.Code(t.ErrorCode) == errcode.None && !hidden && s.Has(*t.Name)
}
