package cib

import (
	"errors"
	"fmt"
	"slices"

	"github.com/beevik/etree"
)

var (
	// ErrMalformed is returned for XML that is not a valid CIB or patchset.
	ErrMalformed = errors.New("invalid CIB or patchset")

	// ErrGap is returned for a patchset that starts from another version than the document's.
	ErrGap = errors.New("the patchset does not apply to the known version of the CIB")

	// ErrDiverged is returned if the document differs from Pacemaker's CIB: the patchset
	// names a missing element, or the result has another digest or version.
	ErrDiverged = errors.New("the local copy of the CIB differs from Pacemaker's CIB")

	// ErrStale is returned after an earlier error: the document cannot follow the CIB any more.
	ErrStale = errors.New("the local copy of the CIB is out of date; query the whole CIB")
)

// Document is a copy of the CIB. Only one goroutine at a time may use it.
type Document struct {
	root    *etree.Element
	version Version
	stale   bool
	// unreported are the changes of a patchset that failed half-way. Apply did not return them.
	unreported []Change
	index      childIndex
	pool       *stringPool
}

// Parse creates a document from the output of cibadmin --query.
func Parse(xml []byte) (*Document, error) {
	root, err := parseRoot(xml)
	if err != nil {
		return nil, err
	}
	return New(root)
}

func parseRoot(xml []byte) (*etree.Element, error) {
	d := etree.NewDocument()
	if err := d.ReadFromBytes(xml); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return d.Root(), checkRoot(d.Root())
}

func checkRoot(root *etree.Element) error {
	if tagOf(root) != "cib" {
		return fmt.Errorf("%w: the root element is not <cib>", ErrMalformed)
	}
	return nil
}

// New creates a document from a <cib> element. It removes the element from its parent; the caller
// must not use it any more.
func New(root *etree.Element) (*Document, error) {
	if err := checkRoot(root); err != nil {
		return nil, err
	}
	version, err := VersionOf(root)
	if err != nil {
		return nil, err
	}
	if p := root.Parent(); p != nil {
		p.RemoveChild(root)
	}
	removeText(root)
	d := &Document{root: root, version: version, index: childIndex{}, pool: newStringPool()}
	d.pool.compact(root)
	return d, nil
}

// removeText removes everything except elements and comments from e and its descendants, as
// Pacemaker does (pcmk__strip_xml_text in lib/common/xml.c). Positions in patchsets count only
// these.
func removeText(e *etree.Element) {
	for i, v := range slices.Backward(e.Child) {
		if !isContent(v) {
			e.RemoveChildAt(i)
		} else if c, ok := v.(*etree.Element); ok {
			removeText(c)
		}
	}
}

// isContent reports whether t is an element or a comment.
func isContent(t etree.Token) bool {
	switch t.(type) {
	case *etree.Element, *etree.Comment:
		return true
	}
	return false
}

// Version returns the version of the CIB.
func (d *Document) Version() Version { return d.version }

// XML returns the document as XML.
func (d *Document) XML() ([]byte, error) {
	doc := etree.NewDocument()
	doc.SetRoot(d.root.Copy())
	return doc.WriteToBytes()
}

// ChangesFrom returns the differences between earlier facts and this document. The caller can
// free an old document and keep only its [Document.ReportedFacts].
func (d *Document) ChangesFrom(earlier []Fact) []Change {
	var collected changeSet
	for _, f := range earlier {
		collected.remove(f)
	}
	for _, f := range facts(d.root) {
		collected.add(f)
	}
	return collected.changed()
}

// ReportedFacts returns the facts as a caller knows them from the changes returned so far. They
// differ from [Document.Facts] only after a patchset that failed half-way.
func (d *Document) ReportedFacts() []Fact {
	unreported := map[identity]bool{}
	var all []Fact
	for _, c := range d.unreported {
		if c.Before == nil {
			unreported[c.After.identity()] = true
			continue
		}
		unreported[c.Before.identity()] = true
		all = append(all, c.Before)
	}
	for _, f := range facts(d.root) {
		if !unreported[f.identity()] {
			all = append(all, f)
		}
	}
	return all
}
