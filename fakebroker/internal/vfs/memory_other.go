//go:build !linux && !darwin && (!windows || purego)

package vfs

func systemMemory() int64 { return unlimited }
