package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// softwareName matches the client software names and versions that KIP-511 allows.
var softwareName = lazy.Regexp(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

func handleApiVersions(b *Node, r *request.Request) {
	req := r.Body.(*message.ApiVersionsRequest)
	if r.Version >= 3 {
		if !softwareName().MatchString(req.ClientSoftwareName) ||
			!softwareName().MatchString(req.ClientSoftwareVersion) {
			r.RespondError(errcode.InvalidRequest)
			return
		}
		r.SetSoftware(req.ClientSoftwareName, req.ClientSoftwareVersion)
	}
	if !b.atController && r.Version >= 5 { // controllers skip this check
		if code := b.checkIdentity(req); code != errcode.None {
			r.RespondError(code)
			return
		}
	}
	resp := message.NewApiVersionsResponse()
	resp.ApiKeys = b.Requests.Advertised(r)
	b.fillFeatures(r, resp)
	r.Respond(resp)
}

// checkIdentity checks that the client has reached the cluster and node that it expects: an address may have been
// reused. The request must name both or neither.
func (b *Node) checkIdentity(req *message.ApiVersionsRequest) errcode.Code {
	switch id, node := req.ClusterId, req.NodeId; {
	case (id == nil) != (node == -1):
		return errcode.InvalidRequest
	case id != nil && (*id != b.ClusterID || node != b.NodeID):
		return errcode.RebootstrapRequired
	}
	return errcode.None
}

// fillFeatures adds the supported and the finalized features (KIP-584). For version 3 it omits features whose minimum
// level is 0, because those clients fail on them.
func (b *Node) fillFeatures(r *request.Request, resp *message.ApiVersionsResponse) {
	if r.Version < 3 {
		return
	}
	for _, f := range image.SupportedFeatures() {
		if f.Min > 0 || r.Version > 3 {
			resp.SupportedFeatures = append(resp.SupportedFeatures,
				message.SupportedFeatureKey{Name: f.Name, MinVersion: f.Min, MaxVersion: f.Max})
		}
	}
	levels, epoch := b.Image().Features()
	resp.FinalizedFeaturesEpoch = epoch
	if kraft := b.Quorum.KRaftVersion(); kraft > 0 { // stored in Raft control records, not in the image
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			message.FinalizedFeatureKey{Name: image.KRaftFeature, MaxVersionLevel: kraft, MinVersionLevel: kraft})
	}
	for _, name := range slices.Sorted(maps.Keys(levels)) {
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			message.FinalizedFeatureKey{Name: name, MaxVersionLevel: levels[name], MinVersionLevel: levels[name]})
	}
}
