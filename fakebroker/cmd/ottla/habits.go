package main

import (
	"regexp"
	"strings"
)

// habits are command lines of other tools, and what they are here.
func habits(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return append(args[1:len(args):len(args)], "--help")
	case args[0] == "--version" || args[0] == "-v":
		return []string{"version"}
	}
	args = append([]string{plural(strings.TrimSuffix(args[0], ".sh"))}, args[1:]...)
	if args[0] == "test" {
		return goFlags(args)
	}
	if len(args) > 1 {
		switch args[1] {
		case "ls":
			args[1] = "list"
		case "find-hanging":
			args[1] = "hanging"
		}
	}
	return args
}

// goFlags lets 'ottla test' take -run and others with one dash, as go test does, and keeps what follows -- for go test.
func goFlags(args []string) (out []string) {
	for i, arg := range args {
		switch {
		case arg == "--":
			for _, flag := range args[i+1:] {
				out = append(out, "--go-test="+flag)
			}
			return out
		case len(arg) > 2 && arg[0] == '-' && arg[1] != '-':
			arg = "-" + arg
		}
		out = append(out, arg)
	}
	return out
}

// plural returns the name of a command of the first level: people also write topic, group, txn, producer.
func plural(word string) string {
	switch word {
	case "topic", "broker", "group", "txn", "producer", "acl", "user", "quota", "profile", "token", "feature":
		return word + "s"
	case "transaction", "transactions":
		return "txns"
	}
	return word
}

// negative matches a negative number or duration, such as -5, -1h or -P1D.
var negative = regexp.MustCompile(`^-(\d|PT?\d+[DWHMS])`)

// attachNegativeValues joins a negative value to the flag before it, as in -o -5. Kong would take it for a flag.
func attachNegativeValues(args []string) (out []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return append(out, args[i:]...)
		}
		if i+1 < len(args) && negative.MatchString(args[i+1]) {
			switch {
			case strings.HasPrefix(arg, "--") && !strings.Contains(arg, "="):
				arg, i = arg+"="+args[i+1], i+1
			case len(arg) == 2 && arg[0] == '-':
				arg, i = arg+args[i+1], i+1
			}
		}
		out = append(out, arg)
	}
	return out
}
