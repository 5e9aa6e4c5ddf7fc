package retry

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThePartitionsOfATopicShareItsUnusedSuccesses(t *testing.T) {
	var e, otherTopic Evidence
	require.True(t, doubtOf(&e, 0, 10).prove())
	suspects := []Suspect[string]{
		{"a", *doubtOf(&e, 0, 40)}, {"b", *doubtOf(&e, 0, 20)}, {"a", *doubtOf(&e, 0, 40)}, {"a", *doubtOf(&e, 0, 40)},
		{"c", *doubtOf(&otherTopic, 0, 10)},
	}
	for range 2 {
		require.Equal(t, map[string]int{"a": 2, "b": 1, "c": 1}, CountProven(suspects))
	}
	require.True(t, doubtOf(&e, 0, 20).prove(), "counting uses none up")
}

func TestEvidenceGoesWithItsRecordToTheNextOwner(t *testing.T) {
	var former, e Evidence
	doubtOf(&former, 0, 10).HandOver()
	require.False(t, doubtOf(&former, 0, 10).prove())

	d := doubtOf(&e, 0, 10)
	d.Inherit()
	require.True(t, d.prove())
	require.True(t, doubtOf(&e, 0, 10).prove(), "it leaves the successes to other records")
}
