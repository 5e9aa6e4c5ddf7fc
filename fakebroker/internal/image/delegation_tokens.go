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
	all := make([]*logrecord.DelegationTokenRecord, 0, i.tokens.Len())
	for _, t := range i.tokens.All() {
		all = append(all, t)
	}
	slices.SortFunc(all, func(a, b *logrecord.DelegationTokenRecord) int { return strings.Compare(a.TokenId, b.TokenId) })
	return all
}

// token adds a delegation token, or changes its expiry.
func (d *Delta) token(r *logrecord.DelegationTokenRecord) error {
	d.editTokens()
	d.security.tokens.Set(r.TokenId, r)
	return nil
}

func (d *Delta) removeToken(r *logrecord.RemoveDelegationTokenRecord) error {
	d.editTokens()
	d.security.tokens.Delete(r.TokenId)
	return nil
}

func (d *Delta) editTokens() {
	if d.security.tokens == nil {
		d.security.tokens = d.img.tokens.Edit()
	}
}
