// Package lifecycle keeps a broker registered with the active controller, like Kafka's BrokerLifecycleManager.
//
//	BrokerRegistration ──► fenced ──► metadata read up to the registration ──► BrokerHeartbeat ──► unfenced
//	BrokerHeartbeat with WantShutDown ──► other brokers take over its partitions ──► it may stop
//
// CatchUp, Register and Leave block their caller. One goroutine sends the heartbeats, one at a time, from
// StartHeartbeats until Leave. A single node sends no periodic heartbeats.
package lifecycle
