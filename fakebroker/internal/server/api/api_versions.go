package api

import (
	"maps"
	"regexp"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// softwareName is what KIP-511 allows a client to call itself.
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

func handleApiVersions(b *Node, r *request.Request) {
	req := r.Body.(*message.ApiVersionsRequest)
	resp := message.NewApiVersionsResponse()
	if r.Version >= 3 && (!softwareName.MatchString(req.ClientSoftwareName) || !softwareName.MatchString(req.ClientSoftwareVersion)) {
		resp.ErrorCode = int16(errcode.InvalidRequest)
		r.Respond(resp)
		return
	}
	if r.Version >= 3 {
		r.SetSoftware(req.ClientSoftwareName, req.ClientSoftwareVersion)
	}
	if !b.atController && r.Version >= 5 { // controllers do not ask
		if code := b.checkIdentity(req); code != errcode.None {
			resp.ErrorCode = int16(code)
			r.Respond(resp)
			return
		}
	}
	resp.ApiKeys = b.Requests.Advertised(r)
	b.fillFeatures(r, resp)
	r.Respond(resp)
}

// meant tells whether a client that says whom it expects here has come to the right broker: its address may belong to
// another cluster or node by now. Cluster and node come together or not at all.
func (b *Node) checkIdentity(req *message.ApiVersionsRequest) errcode.Code {
	switch id, node := req.ClusterId, req.NodeId; {
	case (id == nil) != (node == -1):
		return errcode.InvalidRequest
	case id != nil && (*id != b.ClusterID || node != b.NodeID):
		return errcode.RebootstrapRequired
	}
	return errcode.None
}

// fillFeatures adds what the broker supports and what the cluster has finalised (KIP-584). Clients of version 3 cannot
// stand a feature whose lowest level is 0, so those are left out for them.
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
	if kraft := b.Quorum.KRaftVersion(); kraft > 0 { // the quorum keeps it in its control records, not in the image
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			message.FinalizedFeatureKey{Name: image.KRaftFeature, MaxVersionLevel: kraft, MinVersionLevel: kraft})
	}
	for _, name := range slices.Sorted(maps.Keys(levels)) {
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			message.FinalizedFeatureKey{Name: name, MaxVersionLevel: levels[name], MinVersionLevel: levels[name]})
	}
}
