// Package lag checks the console's causes of lag against Java's consumers, in real time. That takes 13 minutes, so it
// runs only with the address of an Apache Kafka that has no topics and groups named habits-*:
//
//	export $(.ci/install kafka)
//	go test -C fakebroker/interop -v -timeout 20m ./lag -bootstrap localhost:9092
//
// The console's own tests imitate the same groups in virtual time.
package lag
