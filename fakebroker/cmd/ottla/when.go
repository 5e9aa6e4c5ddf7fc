package main

import "github.com/ottla-kafka/ottla/fakebroker/internal/when"

// Flags take times and durations in the same forms as the console.
var parseTime, parseDuration = when.Time, when.Duration
