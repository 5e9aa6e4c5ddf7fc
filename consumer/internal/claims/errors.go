package claims

import "errors"

// The consumer's errors of these names; it documents them.
var (
	ErrBusy          = errors.New("another loop or Poll is reading from this consumer")
	ErrNotAssigned   = errors.New("the partition is not assigned to this consumer")
	ErrGroupInUse    = errors.New("cannot commit: the group has active members")
	ErrNoGroup       = errors.New("consumer has no group: set Group with Topics, or with Assign to store offsets only")
	ErrInTransaction = errors.New("transactions commit the offsets of this consumer; end Transform, Pipe or Consume, and close " +
		"the session if its last transaction has no known outcome")
)
