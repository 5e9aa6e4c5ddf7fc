//go:build !linux && !darwin

package compress_test

import "testing"

// guarded returns n bytes. This system has no guard pages around them, so only the output is checked.
func guarded(_ testing.TB, n int) []byte { return make([]byte, n) }
