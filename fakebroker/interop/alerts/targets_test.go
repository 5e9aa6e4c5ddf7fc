//go:build explore

package alerts

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// In the notation of promtool, these series have one value each 10 s.

// inPod returns a series with the labels that Prometheus commonly gives to a pod of the job billing.
func inPod(namespace, pod, metric, labels, values string) object {
	return object{"values": values, "series": fmt.Sprintf(
		`kafka_client_%s{job="billing",namespace=%q,cluster="eu",pod=%q,pod_template_hash=%[3]q,instance="%[3]s:8080",client_id=%[3]q,%[4]s}`,
		metric, namespace, pod, labels)}
}

// expectFired checks the labels of all alerts that have fired in the first hour.
func expectFired(t *testing.T, input []object, want ...string) {
	samples := []object{}
	for _, labels := range want {
		samples = append(samples, object{"labels": labels, "value": 1})
	}
	const fired = `group without (alertstate, severity) (count_over_time(ALERTS{alertstate="firing"}[1d]))`
	require.NoError(t, testRules(t, input, 10*time.Second, time.Hour, fired, samples))
}

func alert(name, namespace, more string) string {
	return fmt.Sprintf(`{alertname=%q,job="billing",cluster="eu",namespace=%q%s}`, name, namespace, more)
}

const orders = `group="billing",topic="orders"`

func TestOneNamespaceDoesNotSilenceAnother(t *testing.T) {
	const rising = "0+10x360"
	missingTopic := inPod("staging", "s1", "wait_seconds", orders+`,role="consumer",cause="UNKNOWN_TOPIC_OR_PARTITION"`, rising)
	inStaging := alert(access, "staging", `,cause="UNKNOWN_TOPIC_OR_PARTITION"`)
	lag := func(namespace, pod string) object { return inPod(namespace, pod, "topic_lag_seconds", orders, rising) }

	for _, cause := range []string{"handler", "schema"} {
		waits := func(pod, values string) object {
			return inPod("production", pod, "wait_seconds", orders+`,role="consumer",cause="`+cause+`"`, values)
		}
		expectFired(t, []object{missingTopic, lag("staging", "s1"), waits("p1", rising), waits("p2", rising), lag("production", "p1")},
			inStaging, alert(handler, "production", ""))
	}

	expectFired(t, []object{
		missingTopic, lag("production", "p1"),
		inPod("production", "p1", "topic_produce_errors_total", `topic="bills"`, rising),
		inPod("production", "p2", "topic_produce_records_total", `topic="bills"`, rising),
		inPod("production", "p1", "topic_dead_letters_total", orders, "0x100 1x260"),
	}, inStaging, alert(lags, "production", ","+orders), alert(sends, "production", `,topic="bills"`),
		alert(dead, "production", ","+orders))
}

func TestAWaitingKeyIsAWarningUntilItsPartitionStops(t *testing.T) {
	const rising = "0+10x360"
	series := func(metric, more, values string) object {
		return inPod("production", "p1", metric, orders+more, values)
	}
	waits := func(cause, values string) object {
		return series("wait_seconds", `,role="consumer",cause="`+cause+`"`, values)
	}
	aside := series("topic_set_aside_seconds", "", rising)
	retries, few := series("topic_handler_retries_total", "", "0+1x360"), series("topic_fetch_records_total", "", "0+1x360")
	manyRetries := series("topic_handler_retries_total", "", "0+20x360")
	warning, critical := alert(key, "production", ","+orders), alert(handler, "production", "")

	for name, c := range map[string]struct {
		input []object
		want  []string
	}{
		"a failing key":         {[]object{waits("key", rising), aside}, []string{warning}},
		"with little traffic":   {[]object{waits("key", rising), retries, few}, []string{warning}},
		"retries without a key": {[]object{retries, few}, []string{critical}},
		"many failing keys":     {[]object{waits("key", rising), manyRetries, few}, []string{critical}},
		"a hot key":             {[]object{aside}, []string{warning}},
		"a short wait":          {[]object{waits("key", "0+10x9 stale")}, nil},
		"no more room":          {[]object{waits("handler", rising), aside}, []string{critical}},
	} {
		t.Run(name, func(t *testing.T) { expectFired(t, c.input, c.want...) })
	}
}

// Prometheus marks all series of a target as stale when a scrape fails. The counters have their values from long ago.
func TestFailedScrapesFireNothing(t *testing.T) {
	for _, gap := range []string{"stale", "stale _x60"} {
		series := func(metric, before, after string) object {
			return inPod("production", "p1", metric, orders, before+" "+gap+" "+after)
		}
		input := []object{
			series("topic_dead_letters_total", "3x150", "3x210"),
			series("topic_handler_retries_total", "50x150", "50x210"),
			series("topic_produce_errors_total", "50x150", "50x210"),
			series("topic_fetch_records_total", "0+10x150", "2200+10x210"),
			series("topic_produce_records_total", "0+10x150", "2200+10x210"),
		}
		// In its first ten minutes, the dead letters of a target count as new.
		const late = `count_over_time(ALERTS[45m])`
		require.NoError(t, testRules(t, input, 10*time.Second, time.Hour, late, []object{}), gap)
	}
}
