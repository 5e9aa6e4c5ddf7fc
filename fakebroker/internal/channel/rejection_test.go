package channel

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestOnlyARejectionThatLastsIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log wiretest.Log
		c, p := &Channel{o: Options{Logger: log.Logger(slog.LevelWarn)}}, new(peer)
		c.recordRejection(p, ErrLogin)
		c.recordRejection(p, ErrLogin)
		require.Empty(t, log.String(), "a node that stops closes all its connections at once")

		for range 3 {
			time.Sleep(time.Second)
			c.recordRejection(p, ErrLogin)
			require.Len(t, log.Lines("does not deal with this one"), 1)
		}
	})
}
