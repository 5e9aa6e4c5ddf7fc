// Package hooks leads from groupmember/seam into package groupmember. It lies below both: groupmember fills the variable when it
// starts, and seam uses it. So what only package consumer needs is not part of what users read.
package hooks

// Owned is seam.Owned. cfg is a *groupmember.Config.
var Owned func(cfg any)
