package claims

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A partition that was removed and added again has no claim between the end of the old one and the start of the new one.
func TestAPartitionThatWaitsToStartAgainIsNotDone(t *testing.T) {
	g := &Group{Config: Config{Closing: new(atomic.Bool)}}
	g.standalone = &standalone{g: g, next: map[TopicPartition]*Claim{{Topic: "in"}: {}}}
	require.False(t, g.DoneUpTo(nil, new(time.Time)))
	clear(g.standalone.next)
	require.True(t, g.DoneUpTo(nil, new(time.Time)))
}
