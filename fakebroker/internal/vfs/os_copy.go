package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// CopyKind says how CopyFolder copies a file.
type CopyKind uint8

// Kinds of files.
const (
	CopyBytes CopyKind = iota // short
	// CopyLog is long and only grows, and that only as long as no later file of this kind is in its folder. Both sides keep
	// one file on the disk where they can.
	CopyLog
	CopyNot // a file or folder that the copy does not need
)

// CopyFolder makes a new folder of the real disk with everything that is in another one at one moment. pause runs a function
// while nobody writes there. It takes a link or a few kilobytes for each file: what is long is copied afterwards, or never. Of a
// CopyLog that may still grow, length says how many bytes count at that moment, at most its size.
func CopyFolder(from, to string, pause func(func()), kind func(name string) CopyKind, length func(name string, size int64) (int64, error)) error {
	growing := make(map[string]int64) // links to files that still grow, with their sizes at that moment
	var err error
	pause(func() {
		last := "" // link
		err = filepath.WalkDir(from, func(name string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			relative, err := filepath.Rel(from, name)
			if err != nil {
				return err
			}
			target, k := filepath.Join(to, relative), kind(name)
			switch {
			case k == CopyNot && e.IsDir():
				return filepath.SkipDir
			case k == CopyNot:
				return nil
			case e.IsDir():
				return os.MkdirAll(target, 0o755)
			}
			info, err := os.Lstat(name) // on Windows e.Info has an old size of an open file
			if err != nil {
				return err
			}
			if k != CopyLog {
				return copyFile(name, target, info.Size())
			}
			if link(name, target) != nil {
				size, err := length(name, info.Size())
				if err != nil {
					return err
				}
				return copyFile(name, target, size)
			}
			if filepath.Dir(last) == filepath.Dir(target) {
				delete(growing, last)
			}
			last, growing[target] = target, info.Size()
			return nil
		})
		for name, size := range growing {
			if err == nil {
				growing[name], err = length(name, size)
			}
		}
	})
	for name, size := range growing {
		if err == nil {
			err = replaceLink(name, size)
		}
	}
	return err
}

// replaceLink gives a name a file of its own, with the first size bytes of the one that it shares.
func replaceLink(name string, size int64) error {
	own := name + ".tmp"
	if err := copyFile(name, own, size); err != nil {
		return err
	}
	return os.Rename(own, name)
}

// copyFile copies the first size bytes. Where the file system can, both files share them until one side writes.
func copyFile(from, to string, size int64) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = io.CopyN(dst, src, size)
	return errors.Join(err, dst.Close())
}
