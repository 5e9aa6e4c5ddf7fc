package main

import (
	"slices"
	"testing"
)

func namesOf(breakages []breakage) (names []string) {
	for _, b := range breakages {
		names = append(names, b.names...)
	}
	return names
}

func TestWhatAStepMustNameOfTheCommands(t *testing.T) {
	released := []string{
		"ottla copy: command", "ottla copy --from: value", "ottla copy run: command",
		"ottla copy-all: command",
		"ottla dev: command", "ottla dev --port: value optional -p", "ottla dev --quiet: switch optional",
	}
	now := []string{"ottla dev: command start", "ottla dev --new: value optional", "ottla dev --port: value optional"}
	want := []string{"ottla copy", "ottla copy-all", "ottla dev --port", "ottla dev --quiet"}
	if got := namesOf(commandBreaks(released, now)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhatAStepMustNameOfTheRoutes(t *testing.T) {
	released := []string{
		"GET /brokers", "GET /brokers response.controller integer",
		"GET /health",
		"POST /reset", "POST /reset request.snapshot string",
	}
	now := []string{"GET /brokers", "GET /brokers response.controller string", "GET /health", "GET /new"}
	want := []string{"GET /brokers", "POST /reset"}
	if got := namesOf(routeBreaks(released, now)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
