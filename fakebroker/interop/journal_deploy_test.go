package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
)

// firstOutbox is the commit of v0.8.0, the first release with the table ottla_outbox.
const firstOutbox = "5575d55e"

// buildWithModulesOf builds a program of peers/testdata with this tree, but with the pgxjournal and otelkafka of a
// commit. An empty commit means those of this tree.
func buildWithModulesOf(t *testing.T, commit, program string) string {
	dir := t.TempDir()
	const script = `cp go.mod go.sum "$2"
		for module in ${1:+txn/journal/pgxjournal client/otelkafka}; do
			git -C ../.. archive "$1" "$module" | tar -x -C "$2"
			go mod edit -replace "github.com/ottla-kafka/ottla/$module=$2/$module" "$2/go.mod"
		done
		go build -modfile "$2/go.mod" -o "$2/worker" "./peers/testdata/$3"`
	out, err := exec.Command("bash", "-eo", "pipefail", "-c", script, "bash", commit, dir, program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(dir, "worker")
}

// Two pods take orders, and their inboxes read them. They are replaced one at a time: by this tree with the nested
// modules of v0.8.0, by this tree, and by v0.8.0 again. A second deploy is rolled back halfway. Rows of one account are
// held throughout. The test needs the git history.
func TestJournalIsSharedThroughADeployAndARollback(t *testing.T) {
	long(t)
	t.Parallel()
	released := buildWithRelease(t, firstOutbox, "outbox")
	mixed, current := buildWithModulesOf(t, firstOutbox, "outbox"), buildWithModulesOf(t, "", "outbox")
	s := newOutboxShop(t, outboxSetup{pgx: true})
	cl, compacted := newClient(t, kafkaAddr), s.name+"-compacted"
	createTopic(t, cl, admin.NewTopic{Name: compacted, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
	lively(t, cl, s.name, 6*time.Second)
	execSQL(t, s.owner, `CREATE TABLE seen (key TEXT, version TEXT)`)

	pods := []*process{s.launchPod(released), s.launchPod(released)}
	for i, program := range []string{mixed, mixed, current, current, released, released, current, released} {
		s.awaitProgress(pods)
		pods = append(pods, s.launchPod(program))
		if i == 4 || i == 6 { // a pod of each release
			pods[0].kill()
		} else {
			require.NoError(t, pods[0].stop(), "%s", pods[0].log)
		}
		pods = pods[1:]
	}
	s.awaitProgress(pods)
	require.NotZero(t, count(t, s.owner, `SELECT count(held) FROM ottla_outbox`))
	_, err := admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs(compacted), Name: "cleanup.policy", Value: "delete"})
	require.NoError(t, err)

	// The lock stops the orders, while the senders and the inboxes finish.
	still, err := s.owner.Begin()
	require.NoError(t, err)
	defer still.Rollback()
	_, err = still.Exec(`LOCK accounts IN EXCLUSIVE MODE`)
	require.NoError(t, err)
	awaitEmptyOutbox(t, s.owner)
	orders := count(t, s.owner, `SELECT sum(version) FROM accounts`)
	eventually(t, "the inboxes have all orders", func() bool { return count(t, s.owner, `SELECT count(DISTINCT (key, version)) FROM seen`) == orders })
	require.Equal(t, orders, count(t, s.owner, `SELECT count(*) FROM seen`))
	compareAccounts(t, s.owner, kafkaAddr, s.name)
	for _, r := range committedRecords(t, kafkaAddr, s.name) {
		require.Len(t, r.Headers, 1, "each sender has added a trace, and kept no second one")
	}
}

func (s *outboxShop) launchPod(program string) *process {
	p, err := launch(exec.Command(program, "-kafka", kafkaAddr, "-dsn", s.dsn, "-name", s.name, "-statement", nextVersion))
	require.NoError(s.t, err)
	s.t.Cleanup(p.kill)
	eventually(s.t, "the pod has opened", func() bool {
		require.True(s.t, p.alive(), "%s", p.log)
		return strings.Contains(p.log.String(), "open\n")
	})
	return p
}

// awaitProgress waits until the pods have taken and sent orders, and their inboxes have read some.
func (s *outboxShop) awaitProgress(pods []*process) {
	const orders, seen = `SELECT COALESCE(sum(version), 0) FROM accounts`, `SELECT count(*) FROM seen`
	ordersBefore, seenBefore := count(s.t, s.owner, orders), count(s.t, s.owner, seen)
	eventually(s.t, "the pods take and read orders", func() bool {
		for _, p := range pods {
			require.True(s.t, p.alive(), "%s", p.log)
		}
		return count(s.t, s.owner, orders) >= ordersBefore+200 && count(s.t, s.owner, seen) >= seenBefore+50
	})
	unsent := fmt.Sprint(`SELECT count(*) FROM ottla_outbox WHERE held IS NULL AND n <= `,
		count(s.t, s.owner, `SELECT last_value FROM ottla_journal_number`))
	eventually(s.t, "the pods send", func() bool { return count(s.t, s.owner, unsent) == 0 })
}
