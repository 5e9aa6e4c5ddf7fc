package admin_test

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// With a context that has already ended, every method returns its cause, in each row too, and sends nothing. That also
// holds for a call without rows.
func TestEndedContextStartsNothing(t *testing.T) {
	enough := errors.New("enough")
	over, cancel := context.WithCancelCause(t.Context())
	cancel(enough)
	p := peer(t, 1, func(*wiretest.Request) message.Response { return nil })
	p.SetTopic("x", 0, 1)
	all := methods(t, adminOf(t, p))
	require.Greater(t, len(all), 35)
	for _, m := range all {
		for n := range 2 {
			first, err := m.call(over, n)
			require.ErrorIs(t, err, enough, "%s about %d things", m.name, n)
			if first.Kind() != reflect.Slice {
				continue
			}
			for r := range first.Len() {
				err, _ := first.Index(r).FieldByName("Err").Interface().(error)
				require.ErrorIs(t, err, enough, "row %d of %s", r, m.name)
			}
		}
	}
	require.Zero(t, p.Dialled())
}
