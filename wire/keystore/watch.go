package keystore

import (
	"crypto/tls"
	"os"
	"sync"
)

// Watched is a TLS configuration that was made from files. When they change, it is made again for new connections.
type Watched struct {
	build func() (*tls.Config, error)
	files []string

	mu    sync.Mutex
	conf  *tls.Config
	stamp []os.FileInfo // of the files at the last attempt to read them
}

// Watch calls build, which reads the files. Empty names are skipped.
func Watch(build func() (*tls.Config, error), files ...string) (*Watched, error) {
	w := &Watched{build: build, files: files}
	w.stamp = w.statFiles()
	var err error
	w.conf, err = build()
	return w, err
}

// Current returns the configuration for the next connection, and whether the files have just been read again. If they cannot be used, it
// returns the old configuration with the error, once for each change.
func (w *Watched) Current() (conf *tls.Config, again bool, err error) {
	now := w.statFiles()
	w.mu.Lock()
	conf = w.conf
	for i := range now {
		again = again || !sameFile(now[i], w.stamp[i])
	}
	w.stamp = now
	w.mu.Unlock()
	if !again {
		return conf, false, nil
	}
	fresh, err := w.build() // without the lock; another connection may take the old one meanwhile
	if err != nil {
		return conf, true, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conf = fresh
	return fresh, true, nil
}

// statFiles runs before the files are read, so that a change during the read is noticed later.
func (w *Watched) statFiles() []os.FileInfo {
	stamp := make([]os.FileInfo, len(w.files))
	for i, name := range w.files {
		if name != "" {
			stamp[i], _ = os.Stat(name) // nil after an error, which build will report
			if stamp[i] != nil {
				os.SameFile(stamp[i], stamp[i]) // Windows reads the file's id at the first comparison, by its name
			}
		}
	}
	return stamp
}

func sameFile(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
