package consumer

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
)

// The consumer's errors of these names; it documents them.
var (
	errBusy          = errors.New("another loop or Poll is reading from this consumer")
	errNotAssigned   = errors.New("the partition is not assigned to this consumer")
	errGroupInUse    = errors.New("cannot commit: the group has active members")
	errNoGroup       = errors.New("consumer has no group: set Group with Topics, or with Assign to store offsets only")
	errInTransaction = errors.New("transactions commit the offsets of this consumer; end Pipe or Consume, and close " +
		"the session if its last transaction has no known outcome")
)

// groupError adds the group id and the operation to err, unless it is a *client.OpError already.
func (g *group) groupError(op string, err error) error {
	var e *client.OpError
	if errors.As(err, &e) {
		return err
	}
	return fmt.Errorf("consumer: group %q: %s: %w", g.cfg.ID, op, err)
}
