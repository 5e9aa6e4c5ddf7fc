package quota

// Limits are the quotas of a cluster: by entity, then by key. They must not change.
type Limits map[Entity]map[string]float64

// Of returns a client's limit for key, and the entity whose consumption is measured against it. The first of these
// eight levels that has a value applies:
//
//	1 user, client id            2 user, default client id            3 user
//	4 default user, client id    5 default user, default client id    6 default user
//	7 client id                  8 default client id
//
// A default quota applies to each user or client id separately.
func (l Limits) Of(key, user, clientID string) (limit float64, whose Entity, ok bool) {
	u, c := Named(user), Named(clientID)
	both := Entity{User: u, ClientID: c}
	userOnly := Entity{User: u}
	clientOnly := Entity{ClientID: c}
	for _, level := range [...]struct{ entity, whose Entity }{
		{both, both}, {Entity{User: u, ClientID: Default}, both}, {userOnly, userOnly},
		{Entity{User: Default, ClientID: c}, both}, {Entity{User: Default, ClientID: Default}, both}, {Entity{User: Default}, userOnly},
		{clientOnly, clientOnly}, {Entity{ClientID: Default}, clientOnly},
	} {
		if limit, ok := l[level.entity][key]; ok {
			return limit, level.whose, true
		}
	}
	return 0, Entity{}, false
}
