//go:build explore

package deploys

import (
	"math/rand/v2"

	"github.com/ottla-kafka/ottla/client"
)

// drawsRemoval has its own dice, so that a seed keeps the rest of its program.
func drawsRemoval(seed uint64) bool { return dice{rand.New(rand.NewPCG(seed, 3))}.oneIn(2) }

func (p program) withRemoval(seed uint64) program {
	p.Removes = drawsRemoval(seed) && !p.shares()
	return p
}

func (p program) clientID(member string) client.Option {
	if !p.Removes {
		return nil
	}
	return client.ClientID(member)
}

func drawPipelineWithRemoval(seed uint64) pipeline {
	p := drawPipeline(seed)
	p.Removes = drawsRemoval(seed)
	return p
}

// clientID is that of the pod with RemoveFormerMembers. A surge then has two running processes with one client id.
func (p *process) clientID() string {
	if p.w.Removes {
		return podName(p.pod)
	}
	return p.name
}
