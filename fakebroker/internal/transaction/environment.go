package transaction

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// An Environment holds a machine's inputs that are not in its log. Submit a new one as a request.
type Environment struct {
	// Level is the finalized level of transaction.version: 0, 1 (flexible records) or 2 (KIP-890: every EndTxn bumps
	// the epoch).
	Level  int16
	Config *config.Layers
}

// settings are the broker's configs in the form that the machine uses.
type settings struct {
	abortCheck  time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms
	expiration  time.Duration // transactional.id.expiration.ms
	expiryCheck time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms
}

func readSettings(c *config.Layers) settings {
	ms := c.Millis
	return settings{
		abortCheck:  ms("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		expiration:  ms("transactional.id.expiration.ms"),
		expiryCheck: ms("transaction.remove.expired.transaction.cleanup.interval.ms"),
	}
}

// follow applies a new environment.
func (m *Machine) follow(now time.Time, e Environment) {
	m.env, m.set = e, readSettings(e.Config)
	m.schedule(now)
}
