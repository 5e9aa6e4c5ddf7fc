package image

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// Token returns a delegation token by its id, nil when there is none. It must not be changed.
func (i *Image) Token(id string) *logrecord.DelegationTokenRecord {
	t, _ := i.tokens.Get(id)
	return t
}

// Tokens returns the delegation tokens by their ids.
func (i *Image) Tokens() []*logrecord.DelegationTokenRecord {
	return slices.SortedFunc(valuesOf(i.tokens), func(a, b *logrecord.DelegationTokenRecord) int {
		return strings.Compare(a.TokenId, b.TokenId)
	})
}
