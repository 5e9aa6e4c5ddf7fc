package claims

import (
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
)

// unjoined returns the client's open groups with manually assigned partitions. A program need not name their generation
// to a transaction, which then has only its client to find them by.
func unjoined(cl *client.Client) *groupList { return seam.SharedOf[groupList](cl) }

type groupList struct {
	mu     sync.Mutex
	groups []*Group
}

func (l *groupList) add(g *Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = append(l.groups, g)
}

func (l *groupList) remove(g *Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = slices.DeleteFunc(l.groups, func(other *Group) bool { return other == g })
}

func (l *groupList) find(id string) (found []*Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.groups {
		if g.Config.ID == id {
			found = append(found, g)
		}
	}
	return found
}

// UnjoinedOwners implements seam.UnjoinedOwners.
func UnjoinedOwners(cl *client.Client, group string, offsets map[TopicPartition]Offset) (list []groupmember.Generation) {
	for _, g := range unjoined(cl).find(group) {
		owns := false
		g.eachClaim(offsets, func(*Claim, Offset) { owns = true })
		if owns {
			list = append(list, memberseam.Unjoined(g.standalone))
		}
	}
	return list
}
