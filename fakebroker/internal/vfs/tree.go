package vfs

import "path"

// Walk calls f for each file below dir, in name order, with its path relative to dir.
func Walk(fsys FS, dir string, f func(name string, i Info) error) error {
	return walk(fsys, dir, "", f)
}

func walk(fsys FS, dir, below string, f func(name string, i Info) error) error {
	infos, err := fsys.List(Join(dir, below))
	if err != nil {
		return err
	}
	for _, i := range infos {
		name := path.Join(below, i.Name)
		if i.Dir {
			err = walk(fsys, dir, name, f)
		} else {
			err = f(name, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// CopyTree copies all files below fromDir to another file system. The files must not change meanwhile.
func CopyTree(to FS, toDir string, from FS, fromDir string) error {
	return Walk(from, fromDir, func(name string, _ Info) error {
		content, err := ReadFile(from, Join(fromDir, name))
		if err != nil {
			return err
		}
		target := Join(toDir, name)
		if err := to.MkdirAll(Dir(target)); err != nil {
			return err
		}
		return WriteFile(to, target, content)
	})
}
