package vfs

// DiskSpace returns the total and the usable bytes of the disk that holds dir. Both are -1 if they are unknown, as in
// memory.
func DiskSpace(fsys FS, dir string) (total, usable int64) {
	if !OnDisk(fsys) {
		return -1, -1
	}
	return diskSpace(dir)
}

// OnDisk reports whether the files are on the real disk.
func OnDisk(fsys FS) bool {
	_, ok := bottom(fsys).(OSFS)
	return ok
}

// CloseIdle closes the descriptors of files below dir that were not used since the last call. The Files stay usable.
func CloseIdle(fsys FS, dir string) {
	if OnDisk(fsys) {
		closeIdle(dir)
	}
}

// bottom returns the FS under all wrappers.
func bottom(fsys FS) FS {
	for {
		wrapper, ok := fsys.(interface{ unwrap() FS })
		if !ok {
			return fsys
		}
		fsys = wrapper.unwrap()
	}
}

func (f *FaultFS) unwrap() FS { return f.under }
func (p *Process) unwrap() FS { return p.under }
