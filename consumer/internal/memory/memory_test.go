package memory

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

const mib = 1 << 20

// alone is the only consumer under a budget of 32 MiB.
func alone(responses, decoded int64) Use {
	all := (responses + decoded) * mib
	return Use{Budget: 32 * mib, Client: all, Own: all, Decoded: decoded * mib}
}

func TestDecodingStopsBeforeFetching(t *testing.T) {
	assert.Equal(t, None, alone(5, 10).Pressure())
	assert.Equal(t, Tight, alone(5, 11).Pressure())
	assert.Equal(t, Short, alone(5, 15).Pressure())
	assert.EqualValues(t, 4*mib, alone(5, 15).Room(2*mib))
	assert.Zero(t, alone(9, 15).Room(2*mib))
}

func TestResponsesLeaveRoomToDecodeThem(t *testing.T) {
	assert.Zero(t, alone(20, 0).Room(2*mib))
	assert.Equal(t, Tight, alone(20, 3).Pressure())
}

func TestAnotherConsumerCannotTakeEverything(t *testing.T) {
	u := Use{Budget: 32 * mib, Client: 100 * mib}
	assert.Equal(t, None, u.Pressure())
	assert.EqualValues(t, 2*mib, u.Room(2*mib))
	assert.False(t, u.Full())

	u.Client = 20 * mib
	assert.EqualValues(t, 8*mib, u.Room(2*mib), "a distant broker needs whole fetches")
}

func TestASmallLagDependsOnItsBytesAndOnTheReserve(t *testing.T) {
	assert.True(t, alone(12, 12).IsSmall(1000, 200, 60))
	assert.False(t, alone(12, 12).IsSmall(30, 100_000, 60))

	shortBacklogs := alone(4, 23)
	assert.False(t, shortBacklogs.IsSmall(500, 100, 200))
	assert.True(t, shortBacklogs.IsSmall(1, 900_000, 200), "a quiet partition may have a large record")

	retrying := alone(0, 40)
	assert.False(t, retrying.IsSmall(1000, 200, 60))
	assert.True(t, retrying.IsSmall(10, 200, 60), "a quiet partition does not wait for the retries of others")
}

func TestAFetchThatWaitsBeyondItsTurnGoesSmall(t *testing.T) {
	s := State{Use: alone(12, 4), MaxBytes: 8 * mib, Ahead: 16 * mib, Fetched: 22 * mib, HasWork: true}
	assert.True(t, MissedTurn(s, 5*mib))
	assert.False(t, MissedTurn(s, mib/2), "a fetch between turns is small already")

	withRoom, full, idle := s, s, s
	withRoom.Fetched, full.Use, idle.HasWork = 12*mib, alone(24, 4), false
	assert.False(t, MissedTurn(withRoom, 5*mib))
	assert.False(t, MissedTurn(full, 5*mib))
	assert.False(t, MissedTurn(idle, 5*mib))
}
