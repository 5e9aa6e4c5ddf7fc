package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	modulePath = "github.com/ottla-kafka/ottla"
	indexPage  = "client/docs/README.md"
)

// neededByModules is what the nested modules import beyond the promised packages: some names of a package, or all of
// them if the list is empty. A program may have a newer root module than its otelkafka, so no upgrade step excuses a
// change here.
var neededByModules = map[string][]string{
	modulePath + "/consumer/seam":    {"Count"}, // otelkafka
	modulePath + "/client/seam/wait": {"Sleep"}, // pebblestore
	journalDriver:                    {},        // pgxjournal
}

// journalDriver is the exception. A step may excuse a change of it, after which an older pgxjournal does not build.
const journalDriver = modulePath + "/txn/journal/internal/driver"

// codeSpan matches text in backquotes.
var codeSpan = regexp.MustCompile("`([^`]+)`")

// readPromised returns the import paths of the packages in the manual's index.
func readPromised(root string) ([]string, error) {
	page, err := os.ReadFile(filepath.Join(root, indexPage))
	if err != nil {
		return nil, err
	}
	var paths []string
	for line := range strings.Lines(section(string(page), "Packages\n")) {
		if strings.HasPrefix(line, "|") {
			for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
				paths = append(paths, modulePath+"/"+span[1])
			}
		}
	}
	if paths == nil {
		return nil, fmt.Errorf("%s has no table of packages under the heading Packages", indexPage)
	}
	return paths, nil
}

// section returns the part of a page whose second-level heading begins with these words, or "".
func section(page, words string) string {
	_, text, _ := strings.Cut(page, "\n## "+words)
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}
