package replay

import (
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
)

//go:embed _std
var added embed.FS

// Files returns the files of the standard library that Patch changes in a version of Go, as paths below GOROOT/src.
func Files(version string) []string { return slices.Sorted(maps.Keys(editsOf(version))) }

// Patch returns the new texts of all files that change or are added, by their paths below GOROOT/src. It takes the texts that these files
// have in the given version of Go. A text that it does not know is an *UnknownError.
func Patch(version string, sources map[string]string) (map[string]string, error) {
	out, edits := map[string]string{}, editsOf(version)
	for _, name := range Files(version) {
		text := sources[name]
		for _, e := range edits[name] {
			if strings.Count(text, e.old) != 1 {
				return nil, &UnknownError{Version: version, File: name, Text: strings.TrimSpace(e.old)}
			}
			text = strings.Replace(text, e.old, e.new, 1)
		}
		out[name] = text
	}
	err := fs.WalkDir(added, "_std", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := added.ReadFile(path)
		out[strings.TrimPrefix(path, "_std/")] = string(text)
		return err
	})
	return out, err
}

// Warning returns a warning for a version of Go that seeds were not tested with; empty for a tested one. Patch may fit such a
// version and still miss a new source of chance.
func Warning(version string) string {
	if tested.MatchString(version) {
		return ""
	}
	return fmt.Sprintf("seeds were tested with Go 1.26 and 1.27, not with %s: the same seed may not repeat the same run", version)
}

var tested = regexp.MustCompile(`^go1\.2[67](\D|$)`)

// UnknownError says that a version of Go is not one that seeds are known to work with.
type UnknownError struct {
	Version    string // of Go
	File, Text string // where Patch did not find what it looked for
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("seeds work with Go 1.26 and 1.27, not with %s (%s differs). Tests in virtual time work without seeds: use go test", e.Version, e.File)
}
