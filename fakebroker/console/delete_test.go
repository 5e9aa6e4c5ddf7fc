package console

import (
	"html"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

// hidden returns the value of a hidden field in the form of a page.
func (s *site) hidden(path, name string) string {
	return html.UnescapeString(regexp.MustCompile(`name="` + name + `" value="(.*?)"`).FindStringSubmatch(s.get(path))[1])
}

func TestATopicIsDeletedAfterAConfirmation(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		s.commit("billing", 4)
		s.shows("/topics/orders/delete", "all records in its 3 partitions (at most 30)", "Read by billing")
		id := s.hidden("/topics/orders/delete", "id")
		for _, typed := range []string{"", "Orders", "yes"} {
			require.Contains(s, s.post(400, "/topics/orders/delete", "id", id, "confirm", typed), "Nothing was deleted")
		}
		require.Len(s, s.values(""), 30)
		s.post(303, "/topics/orders/delete", "id", id, "confirm", "orders")
		s.do(request("GET", "/api/topics/orders", ""), 404)

		s.post(303, "/create", "topic", "orders")
		require.Contains(s, s.post(409, "/topics/orders/delete", "id", id, "confirm", "orders"), "created again")
		for _, action := range []string{"delete", "empty"} {
			s.post(403, "/topics/__consumer_offsets/"+action, "confirm", "__consumer_offsets")
		}
	})
}

func TestEmptyingATopicKeepsRecordsThatCameAfterTheConfirmation(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(2)...)
		s.shows("/topics/orders/empty", "has now (at most 2)")
		before := s.hidden("/topics/orders/empty", "before")
		s.write(order("later"))
		s.post(400, "/topics/orders/empty", "before", before)
		s.post(400, "/topics/orders/empty", "confirm", "orders")
		require.Len(s, s.values(""), 3)
		for range 2 { // a second click changes nothing
			s.post(303, "/topics/orders/empty", "before", before, "confirm", "orders")
			require.Equal(s, []string{"later"}, s.values(""))
		}

		s.post(303, "/topics/orders/settings", "setting", "cleanup.policy", "value", "compact", "confirm", "orders")
		s.shows("/topics/orders/empty", "cleanup.policy=compact")
		require.NotContains(s, s.get("/topics/orders/empty"), "Delete the records")
		require.Contains(s, s.post(502, "/topics/orders/empty", "before", "2.1.0", "confirm", "orders"), "0 of 1 partition")
	})
}

func TestAGroupWithoutMembersIsDeleted(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("one"))
		for _, name := range []string{"billing", "..", "a/b?c"} {
			s.commit(name, 0)
			at := below("groups", name, "delete")
			s.shows(at, "offsets in 1 partition")
			s.post(400, at)
			require.Len(s, api[[]watch.Group](s, "/groups"), 1)
			s.post(303, at, "confirm", "yes")
			require.Empty(s, api[[]watch.Group](s, "/groups"))
		}
		c, err := consumer.New(s.cl, consumer.Group("busy"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(s, err)
		defer c.Close()
		_, err = c.Poll(s.Context(), 1)
		require.NoError(s, err)
		s.shows("/groups/busy/delete", "has 1 member. Stop its consumers")
		require.Contains(s, s.post(409, "/groups/busy/delete", "confirm", "yes"), "the group has members")
	})
}
