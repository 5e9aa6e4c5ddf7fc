// Package lag checks the console's causes of lag against Java's consumers, in real time. That takes 13 minutes, so it
// runs only with the address of an Apache Kafka that has no topics and groups named habits-*:
//
//	export $(.ci/install kafka)
//	OTTLA_LAG_KAFKA=localhost:9092 go test -C fakebroker/interop -v -timeout 20m ./lag
//
// The console's own tests imitate the same groups in virtual time.
package lag
