package memory

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

var backlog = Topic{Ready: mib, Held: 3 * mib, Holds: true}

// beside returns the state of a consumer with so many backlogs and one idle topic.
func beside(u Use, ahead int64, backlogs int) Topics {
	s := Topics{Use: u, Ahead: ahead}
	s.Add(Topic{})
	for range backlogs {
		s.Add(backlog)
	}
	return s
}

func TestATopicThatRunsOutIsServedWhateverHoldsTheMemory(t *testing.T) {
	for _, s := range []Topics{beside(alone(0, 100), 16*mib, fewHolders-1), beside(Use{}, 100*mib, 200)} {
		assert.True(t, s.Serves(Topic{}))
		assert.False(t, s.Serves(backlog))
	}
}

func TestATopicIsNotServedBeyondItsShareOfStuckRecords(t *testing.T) {
	stuck := Topic{Held: 3 * mib, Holds: true}
	assert.True(t, beside(alone(12, 12), 16*mib, 2).Serves(stuck), "the room is free")
	assert.False(t, beside(alone(12, 15), 16*mib, 2).Serves(stuck))
	assert.True(t, beside(Use{Budget: 32 * mib, Client: 30 * mib, Own: 6 * mib}, 16*mib, 0).Serves(stuck), "another consumer holds the rest")
	assert.False(t, beside(alone(12, 12), 16*mib, 0).Serves(Topic{Held: 8 * mib, Holds: true}))
}

func TestTheBudgetGoesFirstWithManyBacklogs(t *testing.T) {
	s := beside(alone(12, 15), 16*mib, fewHolders)
	assert.False(t, s.Serves(Topic{}))
	assert.True(t, s.ServesSmallLags(Topic{}))
	assert.True(t, s.Serves(Topic{KeptUp: true}))

	for range fewHolders {
		s.Add(Topic{Holds: true, KeptUp: true})
	}
	assert.False(t, s.Serves(Topic{KeptUp: true}))
	assert.True(t, s.Serves(Topic{KeptUp: true, Holds: true}), "it has one of the places")
}

func TestFewHoldersAreNotDecodedBeyondTheBudgetWhileManyMoreAreExpected(t *testing.T) {
	s := beside(alone(12, 15), 16*mib, fewHolders-2)
	s.Add(Topic{Holds: true})
	slow := Partition{Unread: 100_000, RecordBytes: 1000, Topic: Topic{Holds: true}}
	quick := slow
	quick.Topic.KeptUp = true

	s.Expected = 1
	assert.True(t, s.MayDecode(Short, slow, false), "they are still few")
	s.Expected = 2
	assert.False(t, s.MayDecode(Short, slow, false))
	assert.True(t, s.MayDecode(Short, quick, false))
	assert.True(t, s.MayDecode(None, slow, false), "the application has run out of records")
}
