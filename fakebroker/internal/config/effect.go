package config

// withoutEffect has the topic configs that can be set but change nothing in this broker, with the reason. A test of
// package server shows the effect of each of the others.
var withoutEffect = map[string]string{
	"local.retention.bytes":        noRemoteStorage,
	"local.retention.ms":           noRemoteStorage,
	"remote.copy.lag.bytes":        noRemoteStorage,
	"remote.copy.lag.ms":           noRemoteStorage,
	"remote.log.copy.disable":      noRemoteStorage,
	"remote.log.delete.on.disable": noRemoteStorage,
	"remote.storage.enable":        noRemoteStorage,
}

const noRemoteStorage = "there is no remote storage"

// WithoutEffect returns why a config changes nothing in this broker; "" if it has an effect, or belongs to no topic.
func (k *Key) WithoutEffect() string { return withoutEffect[k.Name] }
