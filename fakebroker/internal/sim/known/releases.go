package known

var releasesFailures []Failure
