//go:build !purego

package wire

import "unsafe"

// sizeOf returns the bytes that a T takes in memory.
func sizeOf[T any]() int {
	var zero T
	return int(unsafe.Sizeof(zero))
}
