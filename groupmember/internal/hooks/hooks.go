// Package hooks lets groupmember/seam call unexported code of package groupmember, which sets these variables in init.
// That keeps what only consumer and txn need out of the public API. Only those two packages import it.
package hooks

// Owned implements seam.Owned. cfg is a *groupmember.Config.
var Owned func(cfg any)

// CommitterOf returns the field of a *groupmember.Generation that has its committer.
var CommitterOf func(generation any) *any

// ListenerOf returns the RebalanceListener of a *groupmember.Member, or nil.
var ListenerOf func(member any) any

// CommitWatched implements seam.CommitWatched.
var CommitWatched func(member, offsets any, done func(resent bool, err error))

// OwnProcess implements seam.OwnProcess. cl is a *client.Client.
var OwnProcess func(cl any)
