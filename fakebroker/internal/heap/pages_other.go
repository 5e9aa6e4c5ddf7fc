//go:build !linux

package heap

var system mapper
