//go:build !linux || purego

package heap

var system mapper
