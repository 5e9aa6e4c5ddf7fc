package fakebroker

import "slices"

// Stopped returns the brokers that do not run, as after Stop or Kill.
func (k *Cluster) Stopped() (brokers []int32) {
	for _, b := range k.brokers {
		if _, err := serverOf(b); err != nil {
			brokers = append(brokers, b.id)
		}
	}
	return brokers
}

// Paused returns the brokers that Pause has frozen.
func (k *Cluster) Paused() []int32 {
	k.net.mu.Lock()
	defer k.net.mu.Unlock()
	return slices.Sorted(slices.Values(k.net.paused))
}

// Faults returns the faults of the network that are not healed.
func (n *Net) Faults() []*NetFault {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.faults)
}
