package console

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestASettingThatKeepsLessAsksFirst(t *testing.T) {
	const at = "/topics/orders/settings"
	bubble(t, func(s *site) {
		s.write(orders(1204)...)
		time.Sleep(time.Hour)
		before := s.get("/api" + at)
		for _, c := range [][3]string{
			{"retention.ms", "30", "30 ms instead of 7 days: deletes all 1,204 records. This cannot be undone. Type the name"},
			{"retention.ms", "6m", "6 min instead of 7 days: deletes all 1,204 records"},
			{"retention.ms", "1d", "deletes no record now, and later each one at that age. Change the setting"},
			{"retention.bytes", "1", "deletes the oldest records"},
			{"cleanup.policy", "compact", "keeps only the newest of each key"},
		} {
			require.Contains(s, s.post(409, at, "setting", c[0], "value", c[1]), c[2])
		}
		require.Contains(s, s.post(400, at, "setting", "retention.ms", "value", "30", "confirm", "yes"), "type the name")
		require.Equal(s, before, s.get("/api"+at))

		s.post(303, at, "setting", "retention.ms", "value", "30d")
		require.Contains(s, s.post(409, at, "setting", "retention.ms", "default", "1"), "7 days instead of 30 days")
		s.post(303, at, "setting", "retention.ms", "value", "30", "confirm", "orders")
		time.Sleep(10 * time.Minute)
		require.Empty(s, s.values(""), "as the question has said")

		require.Contains(s, s.post(409, "/topics/users/settings", "setting", "cleanup.policy", "value", "compact,delete"),
			"7 days instead of no limit")
	}, fakebroker.TopicWith(fakebroker.TopicSpec{Name: "users", Partitions: 1,
		Configs: map[string]string{"cleanup.policy": "compact"}}))
}
