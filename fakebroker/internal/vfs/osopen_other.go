//go:build !unix && !windows

package vfs

import "os"

func openFile(name string, mode int) (*os.File, error) { return os.OpenFile(name, mode, 0o644) }
