package wire

import "strconv"

// Key is the number of an API in request headers, such as KeyProduce.
type Key int16

// api is one line of the generated table.
type api struct {
	name         string
	min, max     int16 // versions that the messages have; max < min: Kafka 4 has removed the API
	stable       int16 // latest version that is not marked unstable
	flexibleFrom int16 // -1: no flexible version
	broker       bool  // served on broker listeners
	controller   bool  // served on controller listeners
}

func (k Key) api() *api {
	if k < 0 || int(k) >= len(apis) {
		return nil
	}
	return &apis[k]
}

// Keys is the number of API keys: keys are 0 to Keys-1, with the removed ones among them.
const Keys = Key(len(apis))

// Valid reports whether Apache Kafka 4.4 has the API: the key exists and has versions.
func (k Key) Valid() bool {
	a := k.api()
	return a != nil && a.max >= a.min
}

// String returns the API's name, such as "Produce", or its number.
func (k Key) String() string {
	if a := k.api(); a != nil {
		return a.name
	}
	return "Key(" + strconv.Itoa(int(k)) + ")"
}

// Versions returns the versions of an API that this module can read and write. The last one may be unstable. ok is false for keys
// that do not exist or that Kafka 4 removed.
func Versions(k Key) (min, max int16, ok bool) {
	if !k.Valid() {
		return 0, -1, false
	}
	return apis[k].min, apis[k].max, true
}

// LatestStable returns the latest version of an API that is not marked unstable, or -1 if the key is not valid. Clients use no
// later version.
func LatestStable(k Key) int16 {
	if !k.Valid() {
		return -1
	}
	return apis[k].stable
}

// Flexible reports whether a version of an API uses compact lengths and tagged fields (KIP-482).
func Flexible(k Key, version int16) bool {
	return k.Valid() && apis[k].flexibleFrom >= 0 && version >= apis[k].flexibleFrom
}

// BrokerVersions returns the versions that an Apache Kafka 4.4 broker lists for an API in its ApiVersions response. ok is false
// for APIs that it does not list. Produce is listed from version 0, although the broker serves it only from version 3: librdkafka
// before 2.x does not compress otherwise (KIP-896).
func BrokerVersions(k Key) (min, max int16, ok bool) {
	if !k.Valid() || !apis[k].broker {
		return 0, -1, false
	}
	if k == KeyProduce {
		return 0, apis[k].stable, true
	}
	return apis[k].min, apis[k].stable, true
}

// ControllerVersions returns the versions that a controller lists for an API.
func ControllerVersions(k Key) (min, max int16, ok bool) {
	if !k.Valid() || !apis[k].controller {
		return 0, -1, false
	}
	return apis[k].min, apis[k].stable, true
}

// HeaderVersions returns the versions of the request header and the response header for a version of an API: 1 and 0, or in
// flexible versions 2 and 1. The response header of ApiVersions always has version 0, because a client must be able to read it
// even if the broker does not know the version of the request (KIP-511).
func HeaderVersions(k Key, version int16) (request, response int16) {
	if !Flexible(k, version) {
		return 1, 0
	}
	if k == KeyApiVersions {
		return 2, 0
	}
	return 2, 1
}
