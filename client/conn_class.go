package client

import "github.com/ottla-kafka/ottla/client/internal/core"

// Lane returns a new purpose, whose calls get their own connections. It is for requests that a broker may hold
// for long, such as JoinGroup, so that they delay no others. base names the class in logs and events. free closes the
// class's connections once they are idle. A later call on the class opens new ones.
func (c internalAPI) Lane(base core.Purpose) (class core.Purpose, free func()) {
	class = core.Purpose(c.connClasses.Add(1))<<core.ClassShift | base
	return class, func() {
		var own []*link
		c.linksMu.Lock()
		for k, l := range c.links {
			if k.purpose == class {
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
