//go:build explore

package alerts

import (
	"slices"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// programs are a producer, Run with a DLQ, Run with retry topics, Run with SetAside, and Pipe.
var programs = []string{"send", "in_memory", "retries", "set_aside", "pipe"}

const (
	cluster = "KafkaClusterBlocksWork"
	access  = "KafkaAccessFails"
	handler = "KafkaHandlerFails"
	key     = "KafkaKeyWaits"
	lags    = "KafkaConsumerLags"
	sends   = "KafkaSendsFail"
	dead    = "KafkaDeadLetters"
	skips   = "KafkaRecordsSkipped"
)

// expectation has the alert that must fire, if any, and those that may. No other may fire.
type expectation struct {
	must string
	may  []string
}

func must(alert string, may ...string) expectation { return expectation{alert, may} }

func may(alerts ...string) expectation { return expectation{may: alerts} }

// expectations are by day, with or without a deploy. The first row that fits counts; one without programs fits all.
// A day without a row must be silent.
var expectations = []struct {
	days, programs string
	expectation
	// fault says why the client's metrics do not allow the right alert. Delete the row with the fault.
	fault string
}{
	{"poison_record bad_thousandth", "pipe", must(dead, handler, lags, sends), "the records of an aborted transaction count as failed"},

	{"blackout no_leader no_leader_at_start no_coordinator no_coordinator_at_start quota", "", must(cluster), ""},
	{"too_few_replicas full_disk", "send pipe", must(cluster), ""}, // Run can still read
	{"open_transaction", "in_memory retries set_aside pipe", must(cluster), ""},
	{"slow_broker", "send", must(sends), ""},  // the records are written, but after their deadline
	{"slow_broker", "pipe", may(cluster), ""}, // a transaction takes about 30 s
	{"new_ca", "send", may(access), ""},       // its records wait for less than 90 s
	{"lost_right expired_login missing_topic new_ca", "", must(access), ""},

	{"poison_record bad_thousandth hung_call hot_key", "set_aside", must(key, lags), ""}, // a record is lag until it is set aside

	{"hung_thousandth", "set_aside", must(key), ""},
	{"hung_thousandth", "in_memory", must(handler, dead), ""},

	{"database_down database_slow", "in_memory pipe", must(handler, dead), ""},
	{"database_down database_slow hung_call exhausted_api", "", must(handler), ""},
	{"limited_api", "pipe", must(handler), ""},                   // without workers, Busy is an outage
	{"limited_api_and_deploy", "retries", may(lags), ""},         // the new owner counts from zero, for less than five minutes
	{"limited_api_and_deploy", "set_aside", must(key, lags), ""}, // the new owner sets records aside at once
	{"limited_api", "set_aside", must(lags, key), ""},            // a key that is far behind is set aside
	{"limited_api", "", must(lags), ""},
	{"poison_record", "in_memory", must(dead, handler, lags), ""}, // its attempts hold other records back
	{"bad_thousandth", "in_memory", must(dead, handler), ""},      // a record that is retried for 30 s holds the commits back
	{"bad_deploy", "", must(dead), ""},
	{"retention_passes", "in_memory retries set_aside pipe", must(skips), ""},
	{"hot_key_and_deploy", "in_memory retries pipe", may(lags), ""}, // the new owner counts from zero
	{"hot_key", "in_memory retries pipe", must(lags), ""},
}

func expectationOf(t *testing.T, program, day string) expectation {
	for _, e := range expectations {
		names := strings.Fields(e.days)
		onDay := slices.Contains(names, day) || slices.Contains(names, strings.TrimSuffix(day, days.AndDeploy))
		ofProgram := e.programs == "" || slices.Contains(strings.Fields(e.programs), program)
		if !onDay || !ofProgram {
			continue
		}
		if e.fault != "" {
			t.Log("known fault:", e.fault)
		}
		return e.expectation
	}
	return expectation{}
}
