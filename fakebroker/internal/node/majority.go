package node

import "errors"

// ErrTooFewControllers refuses a start that would wait for ever, because no majority of the controllers would run.
var ErrTooFewControllers = errors.New("too few controllers would run")
