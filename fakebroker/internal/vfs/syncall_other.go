//go:build !linux

package vfs

import "errors"

func syncFileSystem(string) error { return errors.ErrUnsupported }
