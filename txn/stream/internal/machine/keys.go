package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
)

// Keys is the format of the keys of a topic, for the checks that have no types.
type Keys = *format.Format

// Keys returns the format of the topic's keys.
func (f *Feed) Keys() Keys { return f.readers[0].Keys }

// Route is the way of a key to the task that has its rows.
type Route struct {
	Store *Store
	Feed  *Feed // a repartition topic, if any leads to the store
}

// Routes returns the routes of each store whose rows belong to a key. It has one for each repartition, because any of
// them may be new.
func (p *Plan) Routes() (list []Route) {
	for _, n := range p.nodes {
		if !n.Keyed || len(n.Stores) == 0 {
			continue
		}
		first := p.feeds[n.ID][0]
		feeds := slices.DeleteFunc(slices.Clone(first.joined), func(f *Feed) bool { return f.Writer == nil })
		if len(feeds) == 0 {
			feeds = []*Feed{first}
		}
		for _, f := range feeds {
			for _, s := range n.Stores {
				list = append(list, Route{s, f})
			}
		}
	}
	return list
}

// KeysAt returns the format in which the keys of joined feeds meet: that of a repartition topic among them, or else
// that of a store. It is nil if no operator needs their keys.
func (p *Plan) KeysAt(set []*Feed) Keys {
	for _, r := range p.Routes() {
		switch {
		case r.Feed.joined[0] != set[0]: // the store of other feeds
			continue
		case r.Feed.Writer != nil:
			return r.Feed.Keys()
		default:
			return r.Store.Keys
		}
	}
	return nil
}
