package archive

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
)

// format is the version of the format of a part. A new field needs no new version.
const format = 1

// fullSize is the size of the records, as JSON, at which a new part begins. It limits the memory of the daemon, and what
// it writes every minute.
const fullSize = 256 << 10

// Part is what one node has recorded in a period.
type Part struct {
	Node   string
	Period sla.Span
	// Covered are the times in which the node would have recorded an interruption.
	Covered []sla.Span
	Records []journal.WrittenRecord
}

// draft is a Part as it is stored. Its records are text already, because it is encoded again and again.
type draft struct {
	Format  int        `json:"format"`
	Node    string     `json:"node"`
	Period  sla.Span   `json:"period"`
	Covered []sla.Span `json:"covered"`
	Records []entry    `json:"records"`

	name Name // of the last version
}

type entry struct {
	Written time.Time       `json:"written"`
	Record  json.RawMessage `json:"record"`

	incident incident.Record // only ID and Begin
}

// newDraft returns an empty part for the records of the day that has the time at.
func newDraft(node string, at time.Time) *draft {
	label := regexp.MustCompile(`[^\w.-]`).ReplaceAllString(node, "-")
	return &draft{Format: format, Node: node, Period: sla.Span{From: at, To: at}, name: Name(day(at) + "_" + label + "_" + rand.Text()[:10] + "_0" + extension)}
}

// add adds a record, in the place of its earlier revision.
func (d *draft) add(r journal.WrittenRecord) error {
	text := json.RawMessage(r.Text)
	if r.Text == "" {
		var err error
		if text, err = json.Marshal(r.Record); err != nil {
			return err
		}
	}
	d.Records = slices.DeleteFunc(d.Records, func(e entry) bool { return e.incident.IsSameIncident(r.Record) })
	d.Records = append(d.Records, entry{r.Written, text, incident.Record{ID: r.Record.ID, Begin: r.Record.Begin}})
	return nil
}

// isOver reports whether a record that is written at this time belongs into a new part.
func (d *draft) isOver(at time.Time) bool {
	size := 0
	for _, e := range d.Records {
		size += len(e.Record)
	}
	return size >= fullSize || day(at) != d.name.day()
}

// nextVersion returns the file with the present content.
func (d *draft) nextVersion() (File, error) {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if err := json.NewEncoder(w).Encode(d); err != nil {
		return File{}, err
	}
	err := w.Close()
	d.name = Name(d.name.key() + "_" + strconv.Itoa(d.name.version()+1) + extension)
	return File{d.name, b.Bytes()}, err
}

// File is one version of a part: JSON in gzip.
type File struct {
	Name    Name   `json:"name"`
	Content []byte `json:"content"`
}

// unpack returns the JSON, if the checksum is right.
func (f File) unpack() ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(f.Content))
	var text []byte
	if err == nil {
		text, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", f.Name, err)
	}
	return text, nil
}

// Part decodes the file.
func (f File) Part() (Part, error) {
	text, err := f.unpack()
	if err != nil {
		return Part{}, err
	}
	var p struct {
		Format int
		Part
	}
	err = json.Unmarshal(text, &p)
	switch {
	case p.Format > format, slices.ContainsFunc(p.Records, func(r journal.WrittenRecord) bool { return r.Record.Schema > incident.Schema }):
		return Part{}, fmt.Errorf("%s has the format of a newer release; upgrade crmbridge on this node", f.Name)
	case err != nil:
		return Part{}, fmt.Errorf("%s is damaged: %w", f.Name, err)
	case p.Node == "", slices.ContainsFunc(p.Records, func(r journal.WrittenRecord) bool { return len(r.Record.Observers) == 0 }):
		return Part{}, fmt.Errorf("%s is damaged: the name of its node is missing", f.Name)
	}
	return p.Part, nil
}

// Split returns the files for a part of any length. Each has the records of one day, and the covered times up to the next
// file, as if the daemon had written them.
func Split(p Part) ([]File, error) {
	records := slices.Clone(p.Records)
	slices.SortStableFunc(records, func(a, b journal.WrittenRecord) int { return a.Written.Compare(b.Written) })
	var files []File
	for from := p.Period.From; from.Before(p.Period.To) || len(records) > 0; {
		d := newDraft(p.Node, from)
		for ; len(records) > 0 && (!d.isOver(records[0].Written) || !records[0].Written.After(from)); records = records[1:] {
			if err := d.add(records[0]); err != nil {
				return nil, err
			}
		}
		d.Period.To = from.Truncate(24 * time.Hour).Add(24 * time.Hour)
		if len(records) > 0 && records[0].Written.Before(d.Period.To) {
			d.Period.To = records[0].Written
		} else if len(records) == 0 && p.Period.To.Before(d.Period.To) {
			d.Period.To = p.Period.To
		}
		d.Covered, from = sla.Clip(p.Covered, d.Period), d.Period.To
		if len(d.Covered) == 0 && len(d.Records) == 0 {
			continue
		}
		f, err := d.nextVersion()
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// Name is the name of a file: DAY_NODE_ID_VERSION.json.gz. So names sort by time.
type Name string

const extension = ".json.gz"

var namePattern = regexp.MustCompile(`^\d{4}-\d\d-\d\d_[\w.-]*_[A-Z2-7]{10}_\d{1,9}\.json\.gz$`) //nolint:gochecknoglobals // constant

// isValid must be true before another method is called.
func (n Name) isValid() bool { return namePattern.MatchString(string(n)) }

func (n Name) day() string { return string(n[:len(time.DateOnly)]) }

func (n Name) node() string {
	rest := n.key()[len(time.DateOnly)+1:]
	return rest[:strings.LastIndexByte(rest, '_')]
}

// key is the same for all versions of a part.
func (n Name) key() string { return string(n[:strings.LastIndexByte(string(n), '_')]) }

func (n Name) version() int {
	version, _ := strconv.Atoi(strings.TrimSuffix(string(n[len(n.key())+1:]), extension))
	return version
}

// day returns the date in UTC, so that all nodes agree.
func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// index has the highest version of each part, by its key.
type index map[string]Name

func newIndex(names []Name) index {
	x := index{}
	for _, n := range names {
		if x.lacks(n) {
			x[n.key()] = n
		}
	}
	return x
}

func (x index) lacks(n Name) bool {
	known, isKnown := x[n.key()]
	return !isKnown || known.version() < n.version()
}
