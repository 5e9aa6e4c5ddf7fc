package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// CopyKind says how CopyDir copies a file.
type CopyKind uint8

// Kinds of files.
const (
	CopyBytes CopyKind = iota // a small file, copied in full
	// CopyLog is a large append-only file. Only the last such file of a directory still grows. The others are
	// hard-linked where possible.
	CopyLog
	CopyNot // a file or directory to skip
)

// CopyDir makes a point-in-time copy of a directory on the real disk. pause must run its argument while writes to from
// are blocked. During the pause only small files are copied and large ones are hard-linked. Files that still grow are
// copied afterwards. For such a file, length returns how many bytes to keep, at most its size.
func CopyDir(from, to string, pause func(func()), kind func(name string) CopyKind, length func(name string, size int64) (int64, error)) error {
	growing := make(map[string]int64) // links to files that still grow, with their sizes at that moment
	var err error
	pause(func() {
		last := "" // the previous hard link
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

// replaceLink replaces a hard link with a private copy of its first size bytes.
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
