package state

import (
	"encoding/json"
	"slices"
	"strings"

	"holdfast/cluster/config"
)

// FenceReport is what a node reports about the fence devices in its settings. It has no secret, and no hash of one.
type FenceReport struct {
	Devices  map[string]string `json:"devices,omitempty"`  // the agent and the parameters, by the node that the device fences
	Unstored []string          `json:"unstored,omitempty"` // the nodes whose devices have other secrets in the settings than in their files
	IsUsable bool              `json:"usable,omitempty"`   // only in the answer to a [FenceTest]
	IsOff    bool              `json:"off,omitempty"`      // the same
	Failure  string            `json:"failure,omitempty"`  // the same
}

// Fencing asks for a [FenceReport].
const Fencing Question = "fencing"

// FenceTest asks one node to read the power state of another one, with the options and the secrets in its settings.
func FenceTest(tester, target string) Question { return Fencing + Question(" test "+tester+" "+target) }

// FenceStore asks every node to write the secrets in its settings into the files of some fence devices.
func FenceStore(targets ...string) Question {
	return Fencing + Question(" store "+strings.Join(targets, " "))
}

func (q Question) isAboutFencing() bool { return strings.HasPrefix(string(q), string(Fencing)) }

// IsFenceTest reports whether a node must wait for a fence device before it answers.
func (q Question) IsFenceTest() bool { return strings.HasPrefix(string(q), string(Fencing)+" test ") }

// StoreTargets returns the nodes in a [FenceStore], and none for another question.
func (q Question) StoreTargets() []string {
	if targets, found := strings.CutPrefix(string(q), string(FenceStore())); found {
		return strings.Fields(targets)
	}
	return nil
}

// NodeSettings returns the settings in the file of this node, or none if they are not valid.
func (o *Observation) NodeSettings() config.Settings {
	s, err := config.Parse(config.File, o.Read(config.File), o.Node)
	if err != nil {
		return config.Settings{}
	}
	return s
}

func (o *Observation) fenceReport(s config.Settings, q Question) *FenceReport {
	r := FenceReport{Devices: map[string]string{}}
	if !s.HasFencing() {
		return &r
	}
	for _, node := range s.Names() {
		d := NewDevice(s, node)
		r.Devices[node] = s.FenceAgent + " " + strings.Join(slices.Sorted(slices.Values(d.Parameters.Strings())), " ")
		for _, f := range d.Files {
			if o.Read(f.Name) != f.Value && !slices.Contains(r.Unstored, node) {
				r.Unstored = append(r.Unstored, node)
			}
		}
		if q == FenceTest(o.Node, node) {
			if isOn, err := o.ReadPower(s, node); err != nil {
				r.Failure = err.Error()
			} else {
				r.IsUsable, r.IsOff = true, !isOn
			}
		}
	}
	return &r
}

// FenceReports returns the answers by node. That of this node follows from s, because a command can have another file.
func (o *Observation) FenceReports(s config.Settings, q Question) map[string]*FenceReport {
	return once(o, "fence reports "+string(q), func() map[string]*FenceReport {
		reports := map[string]*FenceReport{}
		for _, answer := range o.Ask(string(q)) {
			if r := (Report{}); json.Unmarshal(answer, &r) == nil {
				reports[r.Node] = r.Fencing
			}
		}
		reports[o.Node] = o.fenceReport(s, q)
		return reports
	})
}
