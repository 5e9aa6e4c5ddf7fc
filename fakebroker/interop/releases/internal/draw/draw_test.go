package draw

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type drawn struct {
	chance bool
	word   string
	count  int
	span   time.Duration
	share  float64
	moment time.Duration
}

func drawAll(s Source) drawn {
	Start(s)
	return drawn{
		Chance("chance", 0.5), Pick("word", "a", "b", "c"), MaybeCount("count", 0.5, 0, 1, 1_000_000),
		Span("span", time.Second, time.Microsecond, time.Hour), MaybeShare("share", 0.5, 0.001, 1), Moment("moment", time.Minute),
	}
}

func TestTheChoicesThatAreNotPlainRepeatAScenario(t *testing.T) {
	for seed := range uint64(200) {
		first := drawAll(Source{Seed: seed})
		choices, _ := Made()
		given := map[string]string{}
		for _, c := range choices {
			given[c.Name] = c.Value
		}
		assert.Equal(t, first, drawAll(Source{Seed: seed + 1, Given: given, Plain: true}))
	}
}

func TestRerunsMoveOnlyTheMoments(t *testing.T) {
	first := drawAll(Source{Seed: 1})
	moments := map[time.Duration]bool{first.moment: true}
	for rerun := 1; rerun < 6; rerun++ {
		again := drawAll(Source{Seed: 1, Rerun: rerun})
		assert.InDelta(t, first.moment, again.moment, float64(6*time.Second))
		moments[again.moment] = true
		again.moment = first.moment
		assert.Equal(t, first, again)
	}
	assert.Len(t, moments, 6)
}

func TestABadValueNamesItsChoice(t *testing.T) {
	assert.PanicsWithValue(t, `the choice word cannot be "d": use one of ["a" "b" "c"]`, func() {
		drawAll(Source{Given: map[string]string{"word": "d"}})
	})
}
