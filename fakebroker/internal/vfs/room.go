package vfs

// Room returns the size of the disk that a folder is on, and how much of it may still be written, in bytes; -1 and -1 if nobody
// knows, as in memory.
func Room(fsys FS, dir string) (total, usable int64) {
	if !OnDisk(fsys) {
		return -1, -1
	}
	return diskRoom(dir)
}

// OnDisk reports whether the files are on the real disk.
func OnDisk(fsys FS) bool {
	_, ok := bottom(fsys).(OSFS)
	return ok
}

// CloseIdle gives back the descriptors of the files below a folder that were not used since the last call. The Files stay usable.
func CloseIdle(fsys FS, dir string) {
	if OnDisk(fsys) {
		closeIdle(dir)
	}
}

// bottom returns the FS under all wrappers.
func bottom(fsys FS) FS {
	for {
		wrapper, ok := fsys.(interface{ beneath() FS })
		if !ok {
			return fsys
		}
		fsys = wrapper.beneath()
	}
}

func (f *FaultFS) beneath() FS { return f.under }
func (p *Process) beneath() FS { return p.under }
