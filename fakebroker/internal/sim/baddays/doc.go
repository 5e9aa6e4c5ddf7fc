// Package baddays runs each program of the manual on each bad day, in virtual time, and asks seven questions:
//
//	whole       Nothing is lost, or repeated where the manual says once. No good record is a dead letter, beyond the
//	            program's limit. What Kafka has deleted or given up is reported, with its count.
//	contained   Work that the trouble does not touch has at most 10 s more delay, or the protocol's timeout.
//	explained   When work has waited for 30 s, a warning and a metric name it and the last error. So does the error of
//	            a call that gives up. Failed records are counted, no text blames a setup that has worked, and a line
//	            says when the wait is over.
//	quiet       A good day has no warning. A bad one has at most two a minute for each cause.
//	probed      Liveness fails where a restart helps, and nowhere else. Readiness fails only if no broker responds,
//	            or a consumer cannot read.
//	healed      A minute after the trouble work flows again, or the program has ended with an error.
//	cheap       An attempt takes at most three times the usual allocations, and memory keeps its limits.
//
// The days are those of package days, and those of the application in days.go. The programs are in recipes_gen.go,
// which a test copies from the manual and the examples. programs.go adds what those leave to their reader.
//
// exempt.go has the failures that lie in Kafka, or in a program's documented order.
//
// This package's own test is a sample. The whole table is in fakebroker/interop, which has a database for the journal:
//
//	go test -tags explore             the sample, and the copies of the recipes
//	OTTLA_EFFORT=full .ci/run days    all cells
//
// To run one cell, with its log and its answers:
//
//	go test -C fakebroker/interop -tags explore ./days -v -run '/^run$/^blackout$'
//
// The code needs the tag explore too, so that a plain go test ./... does not compile it in vain.
package baddays
