package claims

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// The application may commit an offset while the start of its partition is still being looked up.
func TestAClaimWithACommitCanBeRevokedBeforeItStarts(t *testing.T) {
	g := &Group{Config: Config{AutoCommit: true}}
	cl := newClaim(g, TopicPartition{Topic: "in"}, t.Context())
	cl.commits().Stored(Offset{At: 7}, cl.progress)
	cl.machine.Step(machine.ClaimRevoking)

	require.Empty(t, (&revocation{g: g, claims: []*Claim{cl}}).openSeeks())
	uncommitted := cl.commits().Automatic(cl.progress()).Reason != commits.None
	require.False(t, uncommitted)
}
