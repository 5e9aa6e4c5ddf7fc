//go:build !purego

package runs

import "unsafe"

// same reports whether two callbacks are known to be the same. Go cannot compare functions. But a function value is one
// pointer, to its code and its captured variables.
func same[A any](a, b func(A, error)) bool {
	return *(*unsafe.Pointer)(unsafe.Pointer(&a)) == *(*unsafe.Pointer)(unsafe.Pointer(&b))
}
