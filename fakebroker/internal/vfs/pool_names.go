//go:build !windows

package vfs

import (
	"slices"
	"strings"
)

// pathNode is one path element in the tree of open files' names. The tree makes a rename independent of the number of
// open files. The zero value is the root, and nil is a path without open files.
type pathNode struct {
	parent   *pathNode
	element  string
	children map[string]*pathNode
	files    []*pooledFile
}

func (n *pathNode) find(path string) *pathNode {
	for element := range strings.SplitSeq(path, "/") {
		if n != nil && element != "" {
			n = n.children[element]
		}
	}
	return n
}

// findOrCreate is like find, but creates missing nodes.
func (n *pathNode) findOrCreate(path string) *pathNode {
	for element := range strings.SplitSeq(path, "/") {
		if element == "" {
			continue
		}
		if n.children[element] == nil {
			n.adopt(element, new(pathNode))
		}
		n = n.children[element]
	}
	return n
}

func (n *pathNode) adopt(element string, child *pathNode) {
	if n.children == nil {
		n.children = make(map[string]*pathNode)
	}
	child.parent, child.element = n, element
	n.children[element] = child
}

// detach removes n from the tree, and any parents that become empty.
func (n *pathNode) detach() {
	for ; n.parent != nil; n = n.parent {
		delete(n.parent.children, n.element)
		if len(n.parent.children)+len(n.parent.files) > 0 {
			return
		}
	}
}

func (n *pathNode) add(path string, f *pooledFile) {
	f.name = n.findOrCreate(path)
	f.name.files = append(f.name.files, f)
}

func (n *pathNode) remove(f *pooledFile) {
	if n == nil {
		return
	}
	f.name, n.files = nil, slices.DeleteFunc(n.files, func(g *pooledFile) bool { return g == f })
	if len(n.files)+len(n.children) == 0 {
		n.detach()
	}
}

// drop marks all files at or below n as having no name, and removes n.
func (n *pathNode) drop() {
	if n == nil {
		return
	}
	for _, f := range n.all(nil) {
		f.name = nil
	}
	n.detach()
}

// move follows a rename. n is the root.
func (n *pathNode) move(from, to string) {
	n.find(to).drop()
	if moved := n.find(from); moved != nil {
		moved.detach()
		last := strings.LastIndexByte(to, '/')
		n.findOrCreate(to[:max(last, 0)]).adopt(to[last+1:], moved)
	}
}

// all appends the files at or below a node.
func (n *pathNode) all(files []*pooledFile) []*pooledFile {
	if n == nil {
		return files
	}
	files = append(files, n.files...)
	for _, child := range n.children {
		files = child.all(files)
	}
	return files
}

func (n *pathNode) within(top *pathNode) bool {
	for n != nil && n != top {
		n = n.parent
	}
	return n != nil
}

// path is empty for nil and for the root.
func (n *pathNode) path() string {
	if n == nil || n.parent == nil {
		return ""
	}
	return n.parent.path() + "/" + n.element
}
