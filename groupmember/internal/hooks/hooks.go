// Package hooks lets groupmember/seam call unexported code of package groupmember, which sets this variable in init.
// That keeps what only package consumer needs out of the public API. Only those two packages import it.
package hooks

// Owned implements seam.Owned. cfg is a *groupmember.Config.
var Owned func(cfg any)
