package assignor

// Range gives each topic's partitions to its subscribers in contiguous ranges. Topics with the same partition count and
// subscribers are co-partitioned: partition n of each goes to the same member. Static members come first, by instance
// id, so that their ranges survive a restart.
func Range(s *Spec) map[string]Partitions {
	result := make(map[string]Partitions, len(s.Members))
	for i := range s.Members {
		result[s.Members[i].ID] = make(Partitions)
	}

	for t, members := range s.subscribers() {
		quota := s.Topics[t] / int32(len(members))
		extra := s.Topics[t] % int32(len(members))
		next := int32(0)
		for _, i := range members {
			take := quota
			if extra > 0 {
				take++
				extra--
			}
			if take > 0 {
				result[s.Members[i].ID][t] = span(next, next+take)
			}
			next += take
		}
	}
	return result
}

func span(from, to int32) []int32 {
	s := make([]int32, 0, to-from)
	for p := from; p < to; p++ {
		s = append(s, p)
	}
	return s
}
