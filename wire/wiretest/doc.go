// Package wiretest helps to test code that speaks Kafka's protocol, as httptest does for HTTP.
//
//	Peer       one or several brokers in memory; a function of yours handles the requests
//	Golden     frames as readable files beside the tests
//	Stories    test scripts for a state machine, with the expected output
//	Tap        a dial function that records the traffic
//	Replay     responses from such a recording
//	Log        what a logger wrote, for a test to read
//	Effort     how much work a test does, with Seeds and Amount
//
// A Peer opens no socket and reads no clock, so it works in testing/synctest. It handles ApiVersions and Metadata
// itself, unless your function does.
package wiretest
