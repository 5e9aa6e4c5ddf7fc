//go:build purego

package runs

// same reports whether two callbacks are known to be the same. Go cannot compare functions, so each record with a
// callback is a run of its own.
func same[A any](a, b func(A, error)) bool { return a == nil && b == nil }
