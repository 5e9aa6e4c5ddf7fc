package waits

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func newTable(connections ...Wait) *Table {
	return &Table{
		Connections: func() []Wait { return slices.Clone(connections) },
		Classify:    func(w *Wait) { w.Cause = cmp.Or(w.Cause, fmt.Sprint(w.Err)) },
	}
}

var start = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

// lines runs a log for some minutes, and returns the second and the message of each line.
func lines(minutes int, each func(second int, l *Log) []Wait) (list []string) {
	var out wiretest.Log
	l := &Log{To: out.Logger(slog.LevelWarn)}
	for second := range 60 * minutes {
		l.Update(at(second), each(second, l))
		for _, line := range out.Lines() {
			_, text, _ := strings.Cut(strings.TrimSpace(line), "msg=")
			list = append(list, fmt.Sprint(second, " ", text))
		}
		out.Reset()
	}
	return list
}

func TestOneLineAtTheStartOneEachMinuteAndOneAtTheEnd(t *testing.T) {
	got := lines(5, func(second int, _ *Log) (list []Wait) {
		for partition := range int32(48) {
			if second <= 130 {
				list = append(list, Wait{Role: "producer", Topic: "t", Partition: partition, Since: start, Cause: "X",
					Err: errors.New("no"), Hint: "look"})
			}
		}
		return list
	})
	const rest = `waits=48 role=producer topics=t partitions="t-0, t-1, t-10, t-11, t-12 and 43 more" error=no hint=look`
	require.Equal(t, []string{
		`15 "kafka: work waits" cause=X for=15s ` + rest,
		`75 "kafka: work waits" cause=X for=1m15s ` + rest,
		`135 "kafka: the wait is over" cause=X for=2m10s`,
	}, got)
}

func TestACauseThatComesAndGoesHasTwoLinesAMinuteAtMost(t *testing.T) {
	got := lines(10, func(second int, _ *Log) []Wait {
		if second%21 < 12 {
			return nil
		}
		return []Wait{{Since: at(second - 3), Cause: "connection", Err: io.EOF}}
	})
	require.GreaterOrEqual(t, len(got), 10)
	require.LessOrEqual(t, len(got), 20)
}

func TestAWaitIsNotOverWhenOnlyItsErrorChanges(t *testing.T) {
	got := lines(4, func(second int, _ *Log) []Wait {
		if second >= 120 {
			return nil
		}
		return []Wait{{Role: "producer", Since: start, Cause: []string{"A", "B"}[second/60], Err: io.EOF}}
	})
	require.Equal(t, []string{
		`15 "kafka: work waits" cause=A for=15s waits=1 role=producer error=EOF`,
		`60 "kafka: work waits" cause=B for=1m0s waits=1 role=producer error=EOF`,
		`124 "kafka: the wait is over" cause=B for=1m59s`,
	}, got)
}

func TestChosenAndShortWaitsAreNotLogged(t *testing.T) {
	require.Empty(t, lines(5, func(second int, _ *Log) []Wait {
		return []Wait{{Since: start, Cause: Chosen, Err: io.EOF}, {Since: at(second - 14), Cause: "X", Err: io.EOF}}
	}))
}

func TestWarningsAreLimitedAndCountAllRecords(t *testing.T) {
	got := lines(4, func(second int, l *Log) []Wait {
		if second < 70 {
			l.Warn(at(second), 2, "dead", []any{"group", "a"})
		}
		if second == 5 || second == 6 {
			l.Warn(at(second), 0, "dead", []any{"group", "b"})
		}
		return nil
	})
	require.Equal(t, []string{"0 dead group=a records=2", "5 dead group=b", "60 dead group=a records=120",
		"120 dead group=a records=18"}, got)
}

func TestWorkWithoutAnErrorHasThatOfWhatItDependsOn(t *testing.T) {
	refused := errors.New("refused")
	table := newTable(Wait{Role: Connection, Broker: "1", Since: start, Err: refused})
	table.AddSource(func() []Wait {
		return []Wait{{Role: "producer", Broker: "1"}, {Role: "producer", Broker: "2", Partition: 1}}
	})

	require.Len(t, table.List(at(5)), 1, "the others were not seen before")
	list := table.List(at(8))
	require.Len(t, list, 3)
	require.Equal(t, at(5), list[1].Since)
	require.Equal(t, refused, list[1].Err)
	require.NoError(t, list[2].Err, "its broker has no trouble")

	err := table.Explain(context.DeadlineExceeded, Wait{Broker: "1"})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorIs(t, err, refused)
}

func TestWorkThatMovesLeavesTheTableAndCostsNothing(t *testing.T) {
	table := newTable()
	work := table.Track(Wait{Role: "member"})
	work.Waiting(io.EOF)
	require.Len(t, table.List(time.Now().Add(listAfter)), 1)
	work.Moved()
	require.Empty(t, table.List(time.Now().Add(listAfter)))
	require.Zero(t, testing.AllocsPerRun(10, work.Moved))
}
