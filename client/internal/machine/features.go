package machine

import "github.com/ottla-kafka/ottla/wire/message"

// Features are the finalized feature levels of a cluster, from one broker's ApiVersions response (KIP-584).
type Features struct {
	Epoch  int64 // grows with each change; -1 if the broker reports no features
	levels map[string]int16
	most   map[string]int16
}

// newFeatures extracts the features from a response.
func newFeatures(resp *message.ApiVersionsResponse) *Features {
	f := &Features{Epoch: resp.FinalizedFeaturesEpoch, levels: make(map[string]int16, len(resp.FinalizedFeatures)),
		most: make(map[string]int16, len(resp.SupportedFeatures))}
	for _, x := range resp.FinalizedFeatures {
		f.levels[x.Name] = x.MaxVersionLevel
	}
	for _, x := range resp.SupportedFeatures {
		f.most[x.Name] = x.MaxVersion
	}
	return f
}

// Level is the level of a feature; 0 stands for one that is off or not known.
func (f *Features) Level(name string) int16 { return f.levels[name] }

// Supports is the highest level of a feature that the broker supports; 0 if it does not know the feature.
func (f *Features) Supports(name string) int16 { return f.most[name] }
