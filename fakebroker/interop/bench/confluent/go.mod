module github.com/ottla-kafka/ottla/fakebroker/interop/bench/confluent

go 1.26.0

replace (
	github.com/ottla-kafka/ottla => ../../../..
	github.com/ottla-kafka/ottla/fakebroker/interop => ../..
)

require (
	github.com/confluentinc/confluent-kafka-go/v2 v2.15.0
	github.com/ottla-kafka/ottla/fakebroker/interop v0.0.0
)

require golang.org/x/sys v0.51.0 // indirect
