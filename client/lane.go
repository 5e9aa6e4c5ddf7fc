package client

import "github.com/ottla-kafka/ottla/client/internal/core"

// lane returns a new purpose, whose calls get their own connections. It is for requests that a broker may hold for
// long, such as JoinGroup, so that they delay no others. base names the lane in logs and events. free closes the lane's
// connections once they are idle. A later call on the lane opens new ones.
func (c *Client) lane(base core.Purpose) (lane core.Purpose, free func()) {
	lane = core.Purpose(c.lanes.Add(1))<<core.LaneShift | base
	return lane, func() {
		var own []*link
		c.linksMu.Lock()
		for k, l := range c.links {
			if k.purpose == lane {
				own = append(own, l)
				delete(c.links, k)
			}
		}
		c.linksMu.Unlock()
		for _, l := range own {
			l.retire()
		}
	}
}
