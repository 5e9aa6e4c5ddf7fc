package storage

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A start reads about the same of a short and of a long log, whether the last run has ended cleanly or was killed a few batches
// behind a Settle.
func TestAStartReadsLittleOfALongLog(t *testing.T) {
	for name, stop := range map[string]func(l *Log) func(*LogOptions){
		"clean": func(l *Log) func(*LogOptions) {
			require.NoError(t, l.Close(t0))
			return cleanly
		},
		"killed": func(l *Log) func(*LogOptions) {
			require.NoError(t, l.Settle(t0))
			require.NoError(t, l.Settle(t0))
			point := l.RecoveryPoint()
			require.Equal(t, l.LogEndOffset(), point)
			return func(o *LogOptions) { o.RecoveryPoint = point }
		},
		"killed later": func(l *Log) func(*LogOptions) {
			require.NoError(t, l.Settle(t0))
			point := l.RecoveryPoint()
			appendOK(t, l, produced{values: []string{"behind"}, id: 2}.bytes())
			return func(o *LogOptions) { o.RecoveryPoint = point }
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			l := openTest(t, fs, DefaultLogConfig())
			appendOK(t, l, produced{values: []string{"first"}, id: 1}.bytes())
			fill(t, l, wiretest.Effort(t, 4_000, 20_000))
			how, end, producers := stop(l), l.LogEndOffset(), l.ActiveProducers()
			counted := vfs.NewCount(fs)
			again := openTest(t, counted, DefaultLogConfig(), how)
			require.Less(t, counted.Count(vfs.OpRead, logSuffix).Bytes, int64(40_000), "of %d", l.Size())
			require.Equal(t, end, again.LogEndOffset())
			require.Equal(t, fmt.Sprint(producers), fmt.Sprint(again.ActiveProducers()))
			checkDerived(t, again, name)
		})
	}
}
