package fakebroker

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
)

// logDirFiles are the files that a broker writes beside the directories of its partitions.
var logDirFiles = []string{storage.LockFile, checkpoint.MetaPropertiesFile, checkpoint.CleanShutdownFile,
	checkpoint.RecoveryPointFile, checkpoint.HighWatermarkFile, checkpoint.LogStartFile, checkpoint.CleanerFile,
	"bootstrap.checkpoint"} // Apache Kafka writes the last one

// logDirsOnDisk returns the log dirs of brokers, unless they are in memory.
func logDirsOnDisk(brokers ...*broker) (dirs []string) {
	for _, b := range brokers {
		if b.k.settings.Dir != "" {
			dirs = append(dirs, b.dirs...)
		}
	}
	return dirs
}

// brokerFiles returns the paths of a broker's files in a log dir. It fails if a file there may belong to somebody else.
func brokerFiles(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.IsDir() && e.Name() == "lost+found": // the log dir is a mount point
		case e.IsDir() && storage.IsLogDirName(e.Name()):
			isLog, err := hasLog(path)
			if err != nil {
				return nil, err
			}
			if isLog {
				paths = append(paths, path)
			}
		case !e.IsDir() && slices.Contains(logDirFiles, strings.TrimSuffix(e.Name(), ".tmp")):
			paths = append(paths, path)
		default:
			return nil, foreignFile(path)
		}
	}
	return paths, nil
}

// hasLog reports whether a directory has the files of a log, and fails if it has any other. A name such as backup-2026
// proves nothing.
func hasLog(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a running broker may have removed it
		return false, err
	}
	for _, e := range entries {
		if e.IsDir() || !storage.IsLogFile(e.Name()) {
			return false, foreignFile(filepath.Join(dir, e.Name()))
		}
	}
	return len(entries) > 0, nil
}

func foreignFile(path string) error {
	return fmt.Errorf("%s is not a broker's file, so the data is not deleted: move it elsewhere", path)
}

// eraseLogDir empties a log dir. The directory stays, because it may be a mount point.
func eraseLogDir(dir string) error {
	paths, err := brokerFiles(dir)
	for _, path := range paths {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}
