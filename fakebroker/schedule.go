package fakebroker

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Trouble is the kind of fault in an Outage.
type Trouble uint8

// The kinds of faults.
const (
	Killed      Trouble = iota + 1 // Cluster.Kill, and a restart at the end
	Stopped                        // Cluster.Stop, and a restart
	PoweredOff                     // Cluster.PowerOff, and a restart; it needs the option PowerCuts
	Paused                         // Cluster.Pause
	SplitOff                       // a network partition from the other brokers; clients still reach it
	Unreachable                    // neither brokers nor clients reach it
	Unheard                        // what it sends to the broker Other does not arrive
	SlowNetwork                    // all its traffic is delayed by By
	SlowDisk                       // each write takes By
	FullDisk                       // writes fail with ENOSPC
	BrokenDisk                     // writes fail with EIO, and the broker restarts at the end
	WrongClock                     // its clock is ahead by By; see Cluster.SkewClock
)

// String returns the name of the constant.
func (t Trouble) String() string {
	if t < Killed || t > WrongClock {
		return fmt.Sprintf("Trouble(%d)", t)
	}
	return [...]string{"Killed", "Stopped", "PoweredOff", "Paused", "SplitOff", "Unreachable", "Unheard", "SlowNetwork", "SlowDisk",
		"FullDisk", "BrokenDisk", "WrongClock"}[t-Killed]
}

// Outage is a fault of one broker for some time.
type Outage struct {
	At     time.Duration // when it begins, after the call of Play
	For    time.Duration // how long it lasts
	Broker int32
	Is     Trouble
	Other  int32         // for Unheard: a broker, or Clients
	By     time.Duration // for SlowNetwork, SlowDisk and WrongClock
}

// String returns the outage as Go code, as an element of a Schedule.
func (o Outage) String() string {
	s := fmt.Sprintf("{At: %s, For: %s, Broker: %d, Is: fakebroker.%s", goDuration(o.At), goDuration(o.For), o.Broker, o.Is)
	if o.Other != 0 {
		s += fmt.Sprint(", Other: ", o.Other)
	}
	if o.By != 0 {
		s += ", By: " + goDuration(o.By)
	}
	return s + "}"
}

// Schedule is a list of outages. Write one, or generate one with RandomSchedule. Cluster.Play runs it.
type Schedule []Outage

// String returns the schedule as Go code that you can copy into a test.
func (s Schedule) String() string {
	var b strings.Builder
	for _, o := range s {
		fmt.Fprintf(&b, "\t%s,\n", o)
	}
	return "fakebroker.Schedule{\n" + b.String() + "}"
}

// RandomSchedule returns three to eight outages of the brokers 1 to n. They start within the given time and last up to
// half of it. The same arguments give the same schedule. It picks from the named kinds, or by default from all but
// PoweredOff, so that no acknowledged record is lost. The schedule is empty if n or within is not positive.
func RandomSchedule(seed uint64, n int, within time.Duration, kinds ...Trouble) (s Schedule) {
	if n < 1 || within <= 0 {
		return nil
	}
	if len(kinds) == 0 {
		kinds = []Trouble{Killed, Killed, Stopped, Paused, SplitOff, Unreachable, Unheard, SlowNetwork, SlowDisk, FullDisk, BrokenDisk, WrongClock}
	}
	r := rand.New(rand.NewPCG(seed, 0))
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(r.Int64N(d.Milliseconds()+1)) * time.Millisecond
	}
	for range 3 + r.IntN(6) {
		o := Outage{At: upTo(within), For: upTo(within / 2), Broker: 1 + r.Int32N(int32(n)), Is: kinds[r.IntN(len(kinds))]}
		switch o.Is {
		case Unheard:
			o.Other = 1 + r.Int32N(int32(n))
			if o.Other == o.Broker {
				o.Other = Clients
			}
		case SlowNetwork, SlowDisk:
			o.By = time.Millisecond + upTo(2*time.Second>>r.IntN(6))
		case WrongClock:
			o.By = upTo(20*time.Minute) - 10*time.Minute
		}
		s = append(s, o)
	}
	slices.SortStableFunc(s, func(a, b Outage) int { return cmp.Compare(a.At, b.At) })
	return s
}

// Shrink returns a smaller schedule with which a test still fails. It drops each outage that is not needed, and halves
// the others while they last two seconds or more. fails must run the test with a schedule, on a new cluster or a Fork.
func (s Schedule) Shrink(fails func(Schedule) bool) Schedule {
	for i := 0; i < len(s); i++ {
		if fewer := slices.Delete(slices.Clone(s), i, i+1); fails(fewer) {
			s, i = fewer, -1
		}
	}
	for i := range s {
		for s[i].For >= 2*time.Second {
			shorter := slices.Clone(s)
			shorter[i].For = (s[i].For / 2).Round(time.Second)
			if !fails(shorter) {
				break
			}
			s = shorter
		}
	}
	return s
}
