//go:build !unix && !windows

package vfs

import "os"

func descriptorLimit() int64 { return unlimited }

func openDescriptor(name string, mode int) (*os.File, error) { return os.OpenFile(name, mode, 0o644) }
