package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// lists has the golden files of what scripts use. Each has a function that compares its lines with those of the tree.
var lists = []struct {
	file   string
	breaks func(released, now []string) []breakage
}{
	{"commands.txt", commandBreaks},
	{"routes-control.txt", routeBreaks},
}

// checkLists has the tree at root write its lists, and compares them with the golden files.
func checkLists(w io.Writer, root string, upgrade steps) error {
	written, err := os.MkdirTemp("", "ottla-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(written)
	if err := runTests(io.Discard, root, listWriters, []string{writeEnv + "=" + written}); err != nil {
		return err
	}

	var breakages []breakage
	for _, list := range lists {
		released, err := readLines(filepath.Join(root, releasedDir, list.file))
		if err != nil {
			return err
		}
		now, err := readLines(filepath.Join(written, "lists", list.file))
		if err != nil {
			return err
		}
		breakages = append(breakages, list.breaks(released, now)...)
	}
	if err := upgrade.excuse(w, breakages); err != nil {
		return err
	}
	fmt.Fprintln(w, "ok  commands, and routes of the control API")
	return nil
}

func readLines(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s is empty", file)
	}
	return lines, nil
}

// commandBreaks compares lines such as "ottla acls check --host: value optional". A step that names a removed command
// covers its flags and subcommands.
func commandBreaks(released, now []string) (breakages []breakage) {
	has := map[string][]string{}
	for _, line := range now {
		name, properties, _ := strings.Cut(line, ": ")
		has[name] = strings.Fields(properties)
	}

	var removed []string
	for _, line := range released { // they are sorted, so a command comes before its flags
		name, had, _ := strings.Cut(line, ": ")
		if has[name] != nil {
			for property := range strings.FieldsSeq(had) {
				if !slices.Contains(has[name], property) {
					breakages = append(breakages, breakage{name + " has lost '" + property + "'", []string{name}})
				}
			}
		} else if !slices.ContainsFunc(removed, func(command string) bool { return strings.HasPrefix(name, command+" ") }) {
			removed = append(removed, name)
			breakages = append(breakages, breakage{name + ": removed", []string{name}})
		}
	}
	return breakages
}

// routeBreaks compares routes, such as "GET /brokers", and their fields, such as "GET /brokers response.controller
// integer". A step names the route, even for a change to one field.
func routeBreaks(released, now []string) (breakages []breakage) {
	for _, line := range released {
		method, rest, _ := strings.Cut(line, " ")
		path, _, _ := strings.Cut(rest, " ")
		route := method + " " + path
		if !slices.Contains(now, line) && (line == route || slices.Contains(now, route)) {
			breakages = append(breakages, breakage{line + ": removed", []string{route}})
		}
	}
	return breakages
}
