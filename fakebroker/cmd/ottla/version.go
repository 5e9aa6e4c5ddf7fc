package main

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// kafkaVersion is the Apache Kafka release whose protocol, defaults and responses this build follows.
const kafkaVersion = "4.4.0"

// versionCmd is 'ottla version'.
type versionCmd struct{}

// Run prints the versions of ottla, of the Kafka protocol and of Go on one line.
func (versionCmd) Run(io cli.Streams) error {
	own := "devel"
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		own = info.Main.Version
	}
	_, err := fmt.Fprintf(io.Out, "ottla %s (Apache Kafka %s protocol, %s)\n", own, kafkaVersion, runtime.Version())
	return err
}
