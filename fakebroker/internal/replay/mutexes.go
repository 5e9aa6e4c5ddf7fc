package replay

// mutexEdits let virtual time pass while a goroutine waits for a mutex that its own bubble holds. They call the files
// below _mutex, and need no seed.
var mutexEdits = map[string][]edit{
	"runtime/runtime2.go": {
		after("var isIdleInSynctest = [len(waitReasonStrings)]bool{\n",
			"	waitReasonSyncMutexLock: true,\n	waitReasonSyncRWMutexRLock: true,\n"+
				"	waitReasonSyncRWMutexLock: true,\n"),
	},
	"runtime/synctest.go": {
		after("	if bubble.running > 0 || bubble.active > 0", " || replayStandsStill(bubble)"),
		after("	if gp.bubble.running == 0 && gp.bubble.active == 1", " && !replayStandsStill(gp.bubble)"),
	},
	"runtime/sema.go": {
		waitFor("waitReasonSyncMutexLock"),
		waitFor("waitReasonSyncRWMutexRLock"),
		waitFor("waitReasonSyncRWMutexLock"),
	},
	"internal/sync/mutex.go": {
		after("func (m *Mutex) Lock() {\n", "	defer replayLocked(&m.sema)\n"),
		before("	return true\n", "	replayLocked(&m.sema)\n"), // of TryLock
		after("func (m *Mutex) Unlock() {\n", "	replayUnlock(&m.sema)\n"),
	},
	// A writer holds the semaphore on which readers sleep, and each reader holds that of the writer.
	"sync/rwmutex.go": {
		after("func (rw *RWMutex) RLock() {\n", "	defer replayRLocked(&rw.writerSem)\n"),
		after("		if rw.readerCount.CompareAndSwap(c, c+1) {\n", "			replayRLocked(&rw.writerSem)\n"),
		after("func (rw *RWMutex) RUnlock() {\n", "	replayRUnlock(&rw.writerSem)\n"),
		after("	rw.w.Lock()\n", "	replayLocked(&rw.readerSem)\n"),
		{"	}\n	return true\n", "	}\n	replayLocked(&rw.readerSem)\n	return true\n"}, // of TryLock
		after("func (rw *RWMutex) Unlock() {\n", "	replayUnlock(&rw.readerSem)\n"),
	},
}

func before(text, added string) edit { return edit{text, added + text} }
func after(text, added string) edit  { return edit{text, text + added} }

// waitFor registers the goroutines that sleep on a semaphore for this reason.
func waitFor(reason string) edit {
	call := "	semacquire1(addr, lifo, semaBlockProfile|semaMutexProfile, skipframes, " + reason + ")\n"
	return edit{call, "	replayWait(addr)\n" + call + "	replayWaited(addr, " + reason + ")\n"}
}
