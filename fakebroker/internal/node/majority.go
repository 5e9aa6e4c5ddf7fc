package node

import "context"

type awaitsMajority struct{}

// AwaitingMajority marks a start that may wait for other nodes, as a process does. Without the mark, a cluster refuses
// to start nodes that leave it short of a majority of the controllers, because a test would hang.
func AwaitingMajority(ctx context.Context) context.Context {
	return context.WithValue(ctx, awaitsMajority{}, true)
}

// AwaitsMajority reports whether ctx has the mark of AwaitingMajority.
func AwaitsMajority(ctx context.Context) bool { return ctx.Value(awaitsMajority{}) != nil }
