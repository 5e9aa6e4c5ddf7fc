package main

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/dump"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// dumpLogCmd prints the files of a data directory in the format of Kafka's DumpLogSegments. The broker may be running.
type dumpLogCmd struct {
	Files   []string `arg:"" name:"file" help:"Files or directories from a broker's data directory."`
	Records bool     `name:"print-data-log" aliases:"records" short:"r" help:"Print every record, not only the batches. Records of internal topics are decoded."`
	Verify  bool     `name:"verify-index-only" aliases:"verify" help:"Check .index and .timeindex files against their log instead of printing them."`
}

// Run prints the files in the order of the command line. It goes on after an unreadable file, and returns all errors at
// the end.
func (c *dumpLogCmd) Run(io cli.Streams) error {
	files, err := expandDirs(c.Files)
	if err != nil {
		return fmt.Errorf("dump-log: %w", err)
	}
	var failed []error
	for _, file := range files {
		err := dump.File(io.Out, vfs.OSFS{}, file, dump.Options{Records: c.Records, Verify: c.Verify})
		if err != nil {
			failed = append(failed, err)
		}
	}
	return errors.Join(failed...)
}

// expandDirs replaces each directory by the printable files below it. A file that is named itself is always kept.
func expandDirs(names []string) (files []string, err error) {
	for _, name := range names {
		err := filepath.WalkDir(name, func(path string, entry iofs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			if path == name || printable(path) {
				files = append(files, path)
			}
			return nil
		})
		if errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("%s: no such file", name)
		}
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// printable reports whether dump-log knows the format of a file. Lock files, for example, are not printable.
func printable(path string) bool {
	switch filepath.Ext(path) {
	case ".log", ".checkpoint", ".index", ".timeindex", ".txnindex", ".snapshot":
		return true
	}
	base := filepath.Base(path)
	return strings.HasSuffix(base, "-checkpoint") || base == "meta.properties" || base == "partition.metadata"
}
