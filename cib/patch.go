package cib

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/beevik/etree"
)

// Apply applies a patchset, which is a <diff format="2">, and returns the changes. It does not
// modify the patchset.
//
// It returns ErrGap, ErrMalformed or ErrDiverged if the patchset cannot be applied, and from then
// on ErrStale. ErrGap includes a patchset that was already applied.
func (d *Document) Apply(diff *etree.Element) ([]Change, error) {
	if d.stale {
		return nil, ErrStale
	}
	c, err := d.apply(diff)
	if err != nil {
		d.stale = true
		return nil, fmt.Errorf("apply a patchset to version %v of the CIB: %w", d.version, err)
	}
	return c, nil
}

// apply applies a patchset to a document that is not stale. After an error it returns no changes;
// those that are already made are in d.unreported.
func (d *Document) apply(diff *etree.Element) ([]Change, error) {
	source, target, err := Versions(diff)
	if err != nil {
		return nil, err
	}
	if source != d.version {
		return nil, fmt.Errorf("%w: the patchset goes from version %v to %v", ErrGap, source, target)
	}
	a := application{document: d}
	err = a.applyAll(diff, target)
	changes := a.changes.changed()
	if err != nil {
		d.unreported = changes
		return nil, err
	}
	return changes, nil
}

// applyAll applies a patchset. It returns ErrDiverged if the result does not have the version
// target, or does not have the digest of the patchset, if there is one.
func (a *application) applyAll(diff *etree.Element, target Version) error {
	for _, change := range diff.SelectElements("change") {
		if err := a.applyChange(change); err != nil {
			return err
		}
	}
	if err := a.placeChildren(); err != nil {
		return err
	}
	d := a.document
	var err error
	if d.version, err = VersionOf(d.root); err != nil {
		return err
	}
	if d.version != target {
		return fmt.Errorf("%w: the patched copy has version %v instead of %v", ErrDiverged, d.version, target)
	}
	if want := diff.SelectAttrValue("digest", ""); want != "" && !d.hasDigest(want) {
		return fmt.Errorf("%w: version %v has the digest %s instead of %s", ErrDiverged, target, d.Digest(), want)
	}
	return nil
}

// Versions returns the versions before and after a patchset. It returns ErrMalformed for a patchset
// of another format than 2.
func Versions(diff *etree.Element) (source, target Version, err error) {
	if diff == nil || diff.Tag != "diff" || diff.SelectAttrValue("format", "1") != "2" {
		return source, target, fmt.Errorf("%w: no <diff format=\"2\">", ErrMalformed)
	}
	for name, to := range map[string]*Version{"source": &source, "target": &target} {
		e := diff.FindElement("./version/" + name)
		if e == nil {
			return source, target, fmt.Errorf("%w: the patchset has no <%s>", ErrMalformed, name)
		}
		if *to, err = VersionOf(e); err != nil {
			return source, target, err
		}
	}
	return source, target, nil
}

// application applies one patchset to a document, and collects the changed facts. It uses the same
// order as Pacemaker: first it deletes and modifies elements, then it places new and moved
// elements, ordered by position.
type application struct {
	document   *Document
	placements []placement
	changes    changeSet
}

// placement is the position of a new or moved child.
type placement struct {
	parent   *etree.Element
	child    etree.Token
	isNew    bool
	position int
}

// applyChange deletes or modifies an element at once. New and moved elements get their position
// later, by placeChildren. If the element does not exist, a deletion is ignored, and any other
// change is ErrDiverged.
func (a *application) applyChange(change *etree.Element) error {
	operation, path := change.SelectAttrValue("operation", ""), change.SelectAttrValue("path", "")
	position, err := positionOf(change)
	if err != nil {
		return err
	}
	if operation == "delete" && position >= 0 {
		if done, err := a.deleteComment(path, position); done || err != nil {
			return err
		}
	}
	e, err := a.document.find(path)
	if err != nil {
		return err
	}
	if e == nil {
		if operation == "delete" { // Pacemaker ignores this too
			return nil
		}
		return fmt.Errorf("%w: no element %s to %s", ErrDiverged, path, operation)
	}
	switch operation {
	case "modify":
		return a.modifyElement(e, change)
	case "delete":
		return a.deleteElement(e)
	case "create":
		return a.createChild(e, change, position)
	case "move":
		return a.moveElement(e, position)
	}
	return fmt.Errorf("%w: unknown operation %q", ErrMalformed, operation)
}

// find returns the element at a path, or nil if there is none. The error means that the path is
// invalid.
func (d *Document) find(path string) (*etree.Element, error) {
	steps, err := parsePath(path)
	if err != nil {
		return nil, err
	}
	e := d.root
	if first := steps[0]; first.tag != e.Tag || first.id != "" && first.id != e.SelectAttrValue("id", "") {
		return nil, nil
	}
	for _, s := range steps[1:] {
		if e = d.index.child(e, s); e == nil {
			return nil, nil
		}
	}
	return e, nil
}

// positionOf returns the position that a change states for a child of its parent element, or -1 if
// the change states none.
func positionOf(change *etree.Element) (int, error) {
	text := change.SelectAttrValue("position", "")
	if text == "" {
		return -1, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%w: <change position=%q>", ErrMalformed, text)
	}
	return n, nil
}

// deleteComment removes a comment, which has no id, so the patchset gives its position. It ignores
// a missing comment. It returns false if the path is not that of a comment: such a path ends with
// "comment", libxml2's name for comments.
func (a *application) deleteComment(path string, position int) (isComment bool, err error) {
	steps, err := parsePath(path)
	if err != nil || len(steps) < 2 || steps[len(steps)-1].tag != "comment" {
		return false, err
	}
	parent := a.document.root
	for _, s := range steps[1 : len(steps)-1] {
		if parent = a.document.index.child(parent, s); parent == nil {
			return true, nil
		}
	}
	if position < len(parent.Child) {
		if _, ok := parent.Child[position].(*etree.Comment); ok {
			parent.RemoveChildAt(position)
		}
	}
	return true, nil
}

// modifyElement replaces the attributes of e by those in the change.
func (a *application) modifyElement(e, change *etree.Element) error {
	var result *etree.Element
	if r := change.SelectElement("change-result"); r != nil && len(r.ChildElements()) > 0 {
		result = r.ChildElements()[0]
	}
	if result == nil {
		return fmt.Errorf("%w: a modify operation has no result", ErrMalformed)
	}
	if f := factOf(e); f != nil {
		a.changes.remove(f)
	}
	if e.SelectAttrValue("id", "") != result.SelectAttrValue("id", "") && e.Parent() != nil {
		delete(a.document.index, e.Parent())
	}
	a.document.pool.setAttributes(e, result.Attr)
	if f := factOf(e); f != nil {
		a.changes.add(f)
	}
	return nil
}

// deleteElement removes e and its descendants. Deleting the root is an error.
func (a *application) deleteElement(e *etree.Element) error {
	parent := e.Parent()
	if parent == nil {
		return fmt.Errorf("%w: the patchset deletes the whole CIB", ErrMalformed)
	}
	for _, f := range facts(e) {
		a.changes.remove(f)
	}
	parent.RemoveChild(e)
	a.document.index.remove(parent, e)
	return nil
}

// createChild copies the new element or comment from the change. placeChildren adds it to the
// parent.
func (a *application) createChild(parent, change *etree.Element, position int) error {
	for _, t := range change.Child {
		p := placement{parent: parent, isNew: true, position: max(position, 0)}
		switch c := t.(type) {
		case *etree.Element:
			p.child = a.document.pool.copy(c)
		case *etree.Comment:
			p.child = etree.NewComment(c.Data)
		default:
			continue
		}
		a.placements = append(a.placements, p)
		return nil
	}
	return fmt.Errorf("%w: a create operation has no element", ErrMalformed)
}

// moveElement moves the element behind its siblings until placeChildren runs, because the other
// positions in the patchset do not count it.
func (a *application) moveElement(e *etree.Element, position int) error {
	parent := e.Parent()
	if parent == nil || position < 0 {
		return fmt.Errorf("%w: invalid move to position %d", ErrMalformed, position)
	}
	parent.AddChild(e) // behind its siblings
	a.placements = append(a.placements, placement{parent: parent, child: e, position: position})
	return nil
}

// placeChildren puts new and moved children at their positions, the lowest position first. It
// returns ErrDiverged if a moved child does not get its position.
func (a *application) placeChildren() error {
	slices.SortStableFunc(a.placements, func(p, q placement) int { return cmp.Compare(p.position, q.position) })
	for _, p := range a.placements {
		if !p.isNew {
			p.parent.RemoveChild(p.child)
		}
		if p.position < len(p.parent.Child) {
			p.parent.InsertChildAt(p.position, p.child)
		} else {
			p.parent.AddChild(p.child)
		}
		if at := p.child.Index(); !p.isNew && at != p.position {
			return fmt.Errorf("%w: an element moved to position %d instead of %d", ErrDiverged, at, p.position)
		}
		e, ok := p.child.(*etree.Element)
		if !ok || !p.isNew {
			continue
		}
		a.document.index.add(p.parent, e)
		for _, f := range facts(e) {
			a.changes.add(f)
		}
	}
	return nil
}
