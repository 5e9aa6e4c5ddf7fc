package vfs

import "errors"

// wholeSyncer is an FS that may be able to make a whole tree durable with one call.
type wholeSyncer interface {
	syncAll(dir string) error
}

// SyncAll makes all files and names below dir durable with one system call. It returns errors.ErrUnsupported where
// there is no such call. The call may also flush other programs' data, and may miss the error of a single file.
func SyncAll(fsys FS, dir string) error {
	if s, ok := fsys.(wholeSyncer); ok {
		return s.syncAll(dir)
	}
	return errors.ErrUnsupported
}

func (OSFS) syncAll(dir string) error { return syncFileSystem(dir) }

func (f *FaultFS) syncAll(dir string) error {
	if err := f.intercept(Op{Kind: OpSyncDir, Name: dir}); err != nil {
		return syncFailed(err)
	}
	return SyncAll(f.under, dir)
}

func (p *Process) syncAll(dir string) error {
	if err := p.enter("sync", dir); err != nil {
		return err
	}
	defer p.leave()
	return SyncAll(p.under, dir)
}

func (m *MemFS) syncAll(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	d, err := m.dir("sync", dir)
	if err == nil && m.layers {
		d.syncAll()
	}
	return err
}

func (d *directory) syncAll() {
	d.sync()
	for _, entry := range d.entries {
		switch v := entry.(type) {
		case *directory:
			v.syncAll()
		case *inode:
			v.sync()
		}
	}
}

// SyncFile opens a file and syncs it. A missing file is not an error.
func SyncFile(fsys FS, name string) error {
	f, err := fsys.Open(name, ReadWrite)
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
