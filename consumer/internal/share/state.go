package share

import "context"

// MemberID returns the id of the member, or "" before it has joined.
func (c *Consumer) MemberID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.member == nil {
		return ""
	}
	return c.member.ID()
}

// Health reports whether the member has partitions, whether it has readers, and why it cannot be read any more.
func (c *Consumer) Health() (joined, reading bool, ended error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.member != nil && c.member.Context().Err() == nil && len(c.sessions) > 0, len(c.readers) > 0, c.err
}

// Fetches reports whether the member has partitions and is being read.
func (c *Consumer) Fetches() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		for _, p := range s.parts {
			if p.wanted {
				return len(c.readers) > 0
			}
		}
	}
	return false
}

// AwaitClosing waits until Close is called, or ctx ends.
func (c *Consumer) AwaitClosing(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.closing && c.changed.Wait(ctx, &c.mu) == nil {
	}
}
