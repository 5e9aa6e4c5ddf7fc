package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	upgradingPage = "client/docs/upgrading.md"
	releasingPage = ".github/RELEASING.md"
)

// breakage is a change since the baseline that can break a program or a script.
type breakage struct {
	change string
	names  []string // an upgrade step must have one of them; none if no step excuses the change
}

// steps is the section of upgrading.md for the upgrade from the baseline. Only that section counts, because older ones
// mention many names that still exist.
type steps struct {
	heading string // its first words
	spans   []string
}

// releaseRow matches a row of the first table in RELEASING.md.
var codeBlock = regexp.MustCompile("(?ms)^```.*?^```")

var releaseRow = regexp.MustCompile("(?m)^\\| (v[0-9.]+) \\| `([0-9a-f]+)` \\|$")

// readSteps reads the steps to upgrade from a commit. The section need not exist yet.
func readSteps(root, commit string) (steps, error) {
	releasing, err := os.ReadFile(filepath.Join(root, releasingPage))
	if err != nil {
		return steps{}, err
	}
	upgrading, err := os.ReadFile(filepath.Join(root, upgradingPage))
	if err != nil {
		return steps{}, err
	}
	for _, row := range releaseRow.FindAllStringSubmatch(string(releasing), -1) {
		if strings.HasPrefix(commit, row[2]) {
			return stepsFrom(string(upgrading), row[1]), nil
		}
	}
	return steps{}, fmt.Errorf("the baseline %.8s is not in the table of releases: add it to %s", commit, releasingPage)
}

func stepsFrom(page, version string) steps {
	s := steps{heading: "From " + version + " to "}
	prose := codeBlock.ReplaceAllString(section(page, s.heading), "") // its backquotes would pair with those of spans
	for _, span := range codeSpan.FindAllStringSubmatch(prose, -1) {
		s.spans = append(s.spans, strings.Join(strings.Fields(span[1]), " ")) // a span may be wrapped
	}
	return s
}

// has reports whether a name is in backquotes by itself. A call such as consumer.From(consumer.Latest) does not count:
// it advises that name, and does not retire it.
func (s steps) has(name string) bool { return slices.Contains(s.spans, name) }

// excuse prints the breakages that a step names, and returns an error with all others.
func (s steps) excuse(w io.Writer, breakages []breakage) error {
	var lacking []string
	for _, b := range breakages {
		switch {
		case slices.ContainsFunc(b.names, s.has):
			fmt.Fprintln(w, "ok  has an upgrade step:", b.change)
		case b.names == nil:
			lacking = append(lacking, b.change+" (restore it: a released nested module needs it)")
		default:
			lacking = append(lacking, fmt.Sprintf("%s (no step names `%s`)", b.change, b.names[0]))
		}
	}
	if lacking == nil {
		return nil
	}
	return fmt.Errorf("these changes break released programs:\n\t%s\n"+
		"Undo them. If users gain from one, add its step to %s, under \"## %sthe next release\". See %s",
		strings.Join(lacking, "\n\t"), upgradingPage, s.heading, docsPage)
}
