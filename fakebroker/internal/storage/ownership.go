package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// A log dir may have files of the user, as after 'ottla serve --data .'. So the broker renames, removes or writes into
// a directory only with proof that it is its own:
//
//	orders-0.<32 hex digits>-delete   the name is proof; also with -future and -stray
//	orders-0                          needs a file of a log, because photos-2024 has the same form

// logFileName matches the files of a partition or of the metadata log, with suffixes such as .tmp and .deleted. An
// offset begins with 0, unlike a timestamp of 20 digits.
var logFileName = lazy.Regexp(`^(0\d{19}\.(log|index|timeindex|txnindex|snapshot)|0\d{19}-\d{10}\.(checkpoint|fetched)|` +
	`(leader-epoch|purged-offset)-checkpoint|partition\.metadata|quorum-state|catching-up|\d+-\d+\.orphan)(\.\w+)*$`)

// IsLogFile reports whether a broker gives this name to a file in the directory of a log.
func IsLogFile(name string) bool { return logFileName().MatchString(name) }

// IsLogDirName reports whether a broker gives this name to the directory of a log, in use or not.
func IsLogDirName(name string) bool {
	_, inUse := parseDirName(name)
	return inUse || slices.ContainsFunc([]string{deleteDirSuffix, futureDirSuffix, strayDirSuffix}, func(suffix string) bool {
		_, ok := parseRetiredDirName(name, suffix)
		return ok
	})
}

// dirContent says whose a directory with the name of a partition is.
type dirContent int

const (
	noFiles    dirContent = iota // left by a crash, or made by the user
	logFiles                     // at least one file of a log
	otherFiles                   // the user's
)

// contentOf looks into a directory. One that the broker may not read is the user's.
func contentOf(fsys vfs.FS, dir string) (dirContent, error) {
	infos, err := fsys.List(dir)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return otherFiles, nil
	case err != nil || len(infos) == 0:
		return noFiles, err
	case slices.ContainsFunc(infos, func(f vfs.Info) bool { return !f.Dir && IsLogFile(f.Name) }):
		return logFiles, nil
	}
	return otherFiles, nil
}

// errUsersDir rejects a new log whose directory exists, and is the user's. Deleting the topic would remove their files.
var errUsersDir = errors.New("it has files that are not a broker's: move it elsewhere, or use another topic name")

// checkNotUsers returns errUsersDir if a directory that exists is the user's.
func checkNotUsers(fsys vfs.FS, dir string) error {
	content, err := contentOf(fsys, dir)
	if content == otherFiles {
		return fmt.Errorf("the directory is in the way: %w", errUsersDir)
	}
	return err
}

// HasPartitions reports whether a log dir has the log of a topic. It ignores errors, which NewManager and LoadLogs
// report.
func HasPartitions(fsys vfs.FS, dir string) bool {
	infos, _ := fsys.List(dir)
	return slices.ContainsFunc(infos, func(f vfs.Info) bool {
		if p, ok := parseDirName(f.Name); !f.Dir || !ok || p.Topic == MetadataTopic {
			return false
		}
		content, _ := contentOf(fsys, vfs.Join(dir, f.Name))
		return content == logFiles
	})
}
