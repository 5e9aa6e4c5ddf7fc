// Package hooks lets groupmember/seam call unexported code of package groupmember, which sets these variables in init.
// That keeps what only consumer and txn need out of the public API. Only those two packages import it.
package hooks

// Owned implements seam.Owned. cfg is a *groupmember.Config.
var Owned func(cfg any)

// MemberOf returns the *groupmember.Member of a groupmember.Generation, which may be nil.
var MemberOf func(generation any) any
