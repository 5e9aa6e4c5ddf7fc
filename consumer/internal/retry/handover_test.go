package retry

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachSkippedRecordServesOneFailedRecordBeforeIt(t *testing.T) {
	for name, of := range map[string]struct {
		failed []int64
		end    int64
		proven []int64
	}{
		"ten are enough":              {[]int64{0}, 11, []int64{0}},
		"nine are not":                {[]int64{0}, 10, nil},
		"two records need twenty":     {[]int64{0, 1}, 21, []int64{0}},
		"neighbours share later ones": {[]int64{0, 1}, 22, []int64{0, 1}},
		"earlier ones are useless":    {[]int64{0, 500}, 510, []int64{0}},
		"no record has failed":        {nil, 100, nil},
	} {
		h := NewHandover(of.failed)
		var proven []int64
		for offset := range of.end {
			if !slices.Contains(of.failed, offset) {
				h.Skipped(offset)
			}
		}
		for offset := range of.end {
			d := doubtOf(&Evidence{}, 0, 1)
			h.Blame(offset, d)
			if d.prove() {
				proven = append(proven, offset)
			}
		}
		require.Equal(t, of.proven, proven, name)
	}
}

func TestTheEvidenceOfAListLeavesTheSuccessesToOtherRecords(t *testing.T) {
	var e Evidence
	listed := doubtOf(&e, 0, 10)
	listed.listed = true
	require.True(t, listed.prove())
	require.True(t, doubtOf(&e, 0, 10).prove())
}
