package claims

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// No member starts once Close was called. A call that went on to read would commit through a nil member.
func TestAGroupThatClosesBeforeItHasJoinedCannotBeRead(t *testing.T) {
	g := &Group{Config: Config{Closing: new(atomic.Bool), Subscribed: new(atomic.Pointer[topics.Subscription])}}
	g.membership.g = g
	g.Config.Closing.Store(true)
	require.ErrorIs(t, g.Prepare(t.Context()), fetch.ErrClosed)
}
