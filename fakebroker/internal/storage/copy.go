package storage

import (
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// CopyDir copies a log dir on the real disk, as it is at one moment: see vfs.CopyDir. Unless the source was closed
// cleanly, a broker that starts on the copy recovers it as after a crash.
func CopyDir(from, to string, pause func(func())) error {
	return vfs.CopyDir(from, to, pause, func(name string) vfs.CopyKind {
		base := filepath.Base(name)
		ext := filepath.Ext(base)
		transient := base == LockFile || ext == ".tmp" || ext == deletedSuffix ||
			strings.HasSuffix(base, deleteDirSuffix)
		switch {
		case ext == logSuffix, strings.HasSuffix(base, logSuffix+swapSuffix), strings.HasSuffix(base, logSuffix+cleanedSuffix):
			return vfs.CopyLog
		case name != from && transient:
			return vfs.CopyNot
		}
		return vfs.CopyBytes
	}, lengthOfLog)
}
