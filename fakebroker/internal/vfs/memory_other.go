//go:build !linux && !darwin && !windows

package vfs

func systemMemory() int64 { return unlimited }
