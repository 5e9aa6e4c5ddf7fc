package known

var sdkFailures = []Failure{}
