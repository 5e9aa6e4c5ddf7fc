// Package memory decides what a consumer may fetch and decode; see Decide. It has no goroutine, lock or clock.
//
// client.MemoryBudget itself only delays fetches, and counts only responses, keys and values. But a response can grow tenfold when
// it is decompressed, and headers and bookkeeping come on top. So the consumers of a client also count all that is
// resident. While the application has records that could start, they save memory in three steps:
//
//   - From half of the budget on, a partition is decoded only when it runs out of records. That delays no handler.
//   - From five eighths on, the partitions take turns in being decoded, batch by batch.
//   - At three quarters, backlogs wait at the brokers; see machine.Rationed.
//
// Fetching stops last, because only a fetch shows which partitions have new records. A partition with a small lag takes
// no turns. An application that runs out of records lifts all three steps, so stuck records never stop the others.
//
// Topics has the rule that stands above these steps, also without a budget: a topic that runs out of records gets more.
package memory

// Demand says whether the application needs more records.
type Demand uint32

// The values of Demand.
const (
	Unlimited Demand = iota // a loop decodes one batch at a time, and each handler of Serve needs records of its own
	Hungry                  // no further record could start
	Saturated               // records only wait for a worker, or for the end of a declared outage
)

// DemandOf returns Saturated or Hungry.
func DemandOf(saturated bool) Demand {
	if saturated {
		return Saturated
	}
	return Hungry
}

// Use is what is resident, in bytes.
type Use struct {
	Budget  int64
	Client  int64 // of all consumers, with the backlogs that are on their way
	Own     int64 // this consumer's part of that
	Decoded int64 // the part of Own that is no fetch response
}

func (u Use) sixteenths(n int64) int64 { return u.Budget / 16 * n }

// leastDecoded is what a consumer may decode, whatever else holds the memory. Its workers then do not wait for each batch.
func (u Use) leastDecoded() int64 { return u.sixteenths(2) }

// Pressure says how much decoding has to save.
type Pressure uint32

// The values of Pressure, in rising order.
const (
	None  Pressure = iota
	Tight          // only partitions that run out of records are decoded
	Short          // those take turns
)

// Pressure returns the pressure on a saturated application.
func (u Use) Pressure() Pressure {
	switch {
	case u.Client >= u.sixteenths(10) && u.Decoded >= u.leastDecoded():
		return Short
	case u.Client >= u.sixteenths(8) && u.Decoded >= u.leastDecoded()/2:
		return Tight
	}
	return None
}

// Room returns how many bytes of backlogs may be fetched. It leaves a quarter of the budget to producers and small lags.
//
// A slow consumer would keep all of that room from a quick one of the same client. So each may have a quarter of the
// budget while the budget lasts, and one that holds next to nothing gets turn, the least that is worth a fetch.
func (u Use) Room(turn int64) int64 {
	forDecoding := max(u.leastDecoded()-u.Decoded, 0)
	ownShare := min(u.sixteenths(4)-u.Own, u.sixteenths(15)-u.Client)
	room := max(u.sixteenths(12)-u.Client-forDecoding, ownShare, 0)
	if u.Own < u.sixteenths(1) {
		return max(room, turn)
	}
	return room
}

// reserve returns the bytes that are left for small lags.
func (u Use) reserve() int64 { return max(u.sixteenths(14)-u.Client, u.sixteenths(1)-u.Own) }

// Full reports whether the reserve for small lags is used up.
func (u Use) Full() bool { return u.reserve() <= 0 }

// IsSmall reports whether one of so many partitions takes no turns, with a lag of so many records of that size.
//
// The limit is a quarter of the reserve that is left, as in the shared buffer of a network switch. So a burst on one
// partition passes, while many such partitions lower the limit for each other and leave room for smaller ones. Records
// that wait for retries can use the reserve up, so each partition also has a share of its own.
//
// The last eighth of the budget is only for lags of a few records. Hundreds of short backlogs would otherwise keep the
// limit below the size of one large record.
//
// In practice, a lag of at most 64 records and 3 % of the budget is small, unless the consumer has exceeded the budget.
func (u Use) IsSmall(lag, recordBytes int64, partitions int) bool {
	reserve := u.reserve()
	if lag <= fewRecords {
		reserve += u.sixteenths(2)
	}
	limit := max(reserve/4, u.sixteenths(1)/int64(max(partitions, 1)))
	return lag <= limit/(recordBytes+slotBytes)
}
