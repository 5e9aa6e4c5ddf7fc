// Package fault injects faults into the requests of a fakebroker cluster. A [Rule] selects requests and says what
// happens to them:
//
//	k.Inject(fault.Produce().Topic("orders").LoseResponse().Times(1))          // written, but not acknowledged
//	k.Inject(fault.Produce().Error(errcode.NotLeaderOrFollower).Times(2))
//	k.Inject(fault.Fetch().Nth(3).DropConnection())
//	k.Inject(fault.On(wire.KeyMetadata).Client("billing").Delay(time.Second))
//	k.Inject(fault.Any().Client("worker-1").Nth(17).OnAnswer(func(fault.Point) { kill(worker) }))
//
// A rule begins with [Produce], [Fetch], [On] or [Any]. Its effect is, for example, [Rule.Error], [Rule.Delay] or
// [Rule.LoseResponse]. [Rule.Partition], [Rule.When] and [Rule.Respond] look into a request: they select it by its
// content, or give it a response of your own.
//
// A rule applies until you remove it; [Rule.Times] and [Rule.Nth] limit it. Inject returns an [Injection], which counts
// the requests and removes the rule.
//
// If several rules match a request, the first one applies, and the later ones do not count the request. Rules are
// deterministic: they use no random numbers.
//
// # Crash at every step
//
// For a pipeline, harness.EveryCrash does this. For another program, run it once with Any().Client(id) and read Hits.
// Then run it that many times, each time with another Nth.
package fault
