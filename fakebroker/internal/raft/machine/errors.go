package machine

import "errors"

// ErrNotLeader is returned by Append if this node does not lead the records' epoch. Nothing was appended, and the
// request must go to the new leader.
var ErrNotLeader = errors.New("raft: not the leader of this epoch")
