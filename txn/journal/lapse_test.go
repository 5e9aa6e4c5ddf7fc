package journal

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A process sleeps while its member goes to another one, and wakes in a restored database. It dies before it has sent
// its next row, which it commits before or after its next renewal.
func TestAProcessThatSleptThroughARestoreLosesNoRow(t *testing.T) {
	for _, awake := range []time.Duration{0, lease / 2} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, way{clock: true})
			sleeper := m.start(time.Hour)
			restore := m.w.db.backUp()
			wakes := time.Now().Add(4 * lease)
			sleeper.kafka.(*process).stand(4 * lease)

			adopter := m.start(0)
			time.Sleep(2 * lease)
			next := m.start(0)
			require.Equal(t, sleeper.current().number, next.current().number)
			m.orders(next, 5)
			require.NoError(t, next.Close())
			adopter.abandon()
			restore()

			time.Sleep(time.Until(wakes) + awake)
			m.orders(sleeper, 1)
			sleeper.abandon()
			m.start(0)
			m.requireAllSent()
		})
	}
}

// A call gets its ticket, the database forgets the member, and the process takes it again before the call's insert.
func TestAProcessNeverHasAGenerationTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		restore := m.w.db.backUp()
		j := m.start(0)
		former := j.current().member
		restore()
		time.Sleep(lease)
		require.Equal(t, former.number, j.current().number)

		tx, err := j.db.begin(t.Context())
		require.NoError(t, err)
		_, ok, err := tx.insert(t.Context(), entry{member: former})
		require.NoError(t, err)
		require.False(t, ok)
	})
}
