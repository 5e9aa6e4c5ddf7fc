package fault_test

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// Kill a worker after the broker has applied its third request, and before it responds.
func ExampleRule_OnAnswer() {
	worker := fault.Any().Client("worker-1").Except(wire.KeyApiVersions, wire.KeyMetadata)
	var s fault.Set
	s.Add(worker.Nth(3).OnAnswer(func(p fault.Point) { fmt.Println("kill the worker at", p.Key, p.TransactionalIDs()) }))
	for _, k := range []wire.Key{wire.KeyApiVersions, wire.KeyInitProducerId, wire.KeyProduce, wire.KeyMetadata, wire.KeyEndTxn} {
		ids := func() []string { return []string{"billing"} }
		o := s.Match(fault.Point{Key: k, ClientID: "worker-1", TransactionalIDs: ids})
		if o.Answered != nil {
			o.Answered() // the broker does this
		}
	}
	// Output:
	// kill the worker at EndTxn [billing]
}

// Record all requests of a program in order.
func ExampleRule_OnArrival() {
	var s fault.Set
	s.Add(fault.On(wire.KeyAddPartitionsToTxn, wire.KeyEndTxn).OnArrival(func(p fault.Point) { fmt.Println(p.Key) }))
	for _, k := range []wire.Key{wire.KeyAddPartitionsToTxn, wire.KeyProduce, wire.KeyEndTxn} {
		if o := s.Match(fault.Point{Key: k}); o.Arrived != nil {
			o.Arrived()
		}
	}
	// Output:
	// AddPartitionsToTxn
	// EndTxn
}

// Let a request arrive late, after the client has connected again and continued.
func ExampleRule_LateAfter() {
	fmt.Println(fault.On(wire.KeyEndTxn).TransactionalID("billing").Nth(1).LateAfter(4))
	fmt.Println(fault.Produce().Topic("orders").Times(2).Late(time.Minute))
	// Output:
	// EndTxn transactional id billing times 1: drop connection, apply after 4 more
	// Produce topic orders times 2: drop connection, apply 1m0s later
}

// Select all requests about a group.
func ExampleRule_Group() {
	fmt.Println(fault.Any().Group("billing").Except(wire.KeyHeartbeat).LoseResponse())
	// Output:
	// any request group billing except Heartbeat: lose response
}
