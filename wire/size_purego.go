//go:build purego

package wire

import "reflect"

// sizeOf returns the bytes that a T takes in memory.
func sizeOf[T any]() int { return int(reflect.TypeFor[T]().Size()) }
