package lag

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/console"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var bootstrap = os.Getenv("OTTLA_LAG_KAFKA")

// look is what the console says of a group at one time.
type look struct {
	ID         string
	Causes     []facts.Cause
	Rate       float64 `json:"records_per_second"`
	Partitions []struct{ Committed int64 }

	age     time.Duration // since the console first listed the group
	commits int           // that the console has seen
}

func (l look) kinds() string {
	var all []string
	for _, c := range l.Causes {
		all = append(all, c.Kind)
	}
	return strings.Join(all, " ")
}

func startJava(t *testing.T) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap))
	require.NoError(t, err)
	defer cl.Close()
	created, err := kadm.NewClient(cl).CreateTopics(t.Context(), 6, 1, nil, "habits-steady", "habits-checkpointed", "habits-abandoned")
	require.NoError(t, err)
	require.NoError(t, created.Error())

	var log wiretest.Log
	jars := filepath.Join(os.Getenv("OTTLA_KAFKA_LIBS"), "*")
	java := exec.CommandContext(t.Context(), "java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", jars, "testdata/Laggards.java", bootstrap)
	java.Stderr = &log
	require.NoError(t, java.Start())
	t.Cleanup(func() {
		_ = java.Wait() // it is killed
		if t.Failed() {
			t.Log(&log)
		}
	})
}

// watch looks at the list of groups once a second, and returns the looks of each group.
func watch(t *testing.T, length time.Duration) map[string][]look {
	cl, err := client.New(client.Seeds(bootstrap))
	require.NoError(t, err)
	defer cl.Close()
	site, err := console.New(cl, console.Token("sesame"))
	require.NoError(t, err)
	defer site.Close()

	looks, listed := map[string][]look{}, map[string]time.Time{}
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(time.Second) {
		w, q := httptest.NewRecorder(), httptest.NewRequest("GET", "http://localhost/api/groups", nil)
		q.Header.Set("Authorization", "Bearer sesame")
		site.ServeHTTP(w, q)
		var groups []look
		if json.Unmarshal(w.Body.Bytes(), &groups) != nil { // a new cluster has no coordinator yet
			t.Log(w.Body)
		}
		for _, g := range groups {
			before := look{}
			if earlier := looks[g.ID]; earlier != nil {
				before = earlier[len(earlier)-1]
			} else {
				listed[g.ID] = time.Now()
			}
			g.age, g.commits = time.Since(listed[g.ID]), before.commits
			hasCommit := len(g.Partitions) > 0 && g.Partitions[0].Committed >= 0
			if hasCommit && !slices.Equal(g.Partitions, before.Partitions) {
				g.commits++
			}
			looks[g.ID] = append(looks[g.ID], g)
		}
	}
	return looks
}

func TestTheCausesOfJavaConsumers(t *testing.T) {
	if bootstrap == "" {
		t.Skip("it takes 13 minutes of real time: to run it, set OTTLA_LAG_KAFKA to the address of an Apache Kafka")
	}
	startJava(t)
	all := watch(t, 13*time.Minute)

	for _, c := range []struct {
		group, want string
		commits     int           // the result must hold from this commit on
		age         time.Duration // and from this time on; the stall and the open transaction begin after 40 s
	}{
		{"healthy", "", 1, 0},
		{"seldom", "", 3, 0},
		{"assigned", "", 3, 0},
		{"uncommitted", "", 3, 0},
		{"committed", "", 4, 0}, // its first commit is at offset 0
		{"slow", "input_faster", 0, time.Minute},
		{"slow-kip848", "input_faster", 0, time.Minute},
		{"stuck", "stalled_partition", 0, 80 * time.Second},
		{"blocked", "open_transaction", 0, 80 * time.Second},
	} {
		looks := all["habits-"+c.group]
		judged, wrong, idle := 0, 0, 0
		for i, l := range looks {
			if i > 0 && l.kinds() != looks[i-1].kinds() {
				t.Logf("%s after %.0f s and %d commits: %v", c.group, l.age.Seconds(), l.commits, l.Causes)
			}
			if l.commits < c.commits || l.age < c.age {
				continue
			}
			judged++
			if l.kinds() != c.want {
				wrong++
			}
			if l.Rate == 0 {
				idle++
			}
		}
		t.Logf("%s: %d of %d looks have the causes %q; %d show it as idle", c.group, judged-wrong, judged, c.want, idle)
		assert.Greater(t, judged, 150, c.group)
		assert.Zero(t, wrong, c.group)
	}
}
