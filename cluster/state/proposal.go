package state

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/internal/base/settings"
)

const (
	// RecordFile has the [Version] that this node had after the last distribution. So migrate can tell an edit from a file that is
	// out of date.
	RecordFile = PrivateDirectory + "/distributed.json"
	// PreviousFile has the [Previous] of the last proposal that this node has stored.
	PreviousFile = PrivateDirectory + "/previous.json"
	// PrivateDirectory has files that can contain secrets.
	PrivateDirectory = "/var/lib/holdfast-cluster"
	// CorosyncKeyFile is the same on all nodes, and only root can read it.
	CorosyncKeyFile = "/etc/corosync/authkey"
	// ReceiptFile has the last [Receipt].
	ReceiptFile = "/run/holdfast/receipt.json"
	// Receiver is the transient unit that stores a proposal of another node.
	Receiver = "holdfast-receive.service"
)

// Version is the content of the two files that an operator edits.
type Version struct {
	Settings config.Lines         `json:"settings"`
	Options  config.ServerOptions `json:"options"`
	// ServerFile has the same options as the operator has written them, in UTF-8.
	ServerFile string `json:"server_file"`
}

// Version returns the files of this node, whose cluster.conf has a text. An error is about [config.ServerFile].
func (o *Observation) Version(settingsText string) (Version, error) {
	text := o.Read(config.ServerFile)
	options, err := config.ParseServerFile(text)
	lines, _ := settings.Lines(text) // the same error
	return Version{Settings: config.ReadLines(settingsText), Options: options, ServerFile: strings.Join(lines, "\n")}, err
}

// Record returns the content of [RecordFile]; the zero value if there is none.
func (o *Observation) Record() (v Version) {
	_ = json.Unmarshal([]byte(o.Read(RecordFile)), &v) // then no edit can be told
	return v
}

// Previous is what a node had before it stored a proposal.
type Previous struct {
	Proposal Proposal             `json:"proposal"`
	Files    map[string][]byte    `json:"files"`   // by path; a file need not be in UTF-8, and is empty if it did not exist
	Options  config.ServerOptions `json:"options"` // that the server used
}

// Previous returns the content of [PreviousFile]; the zero value if there is none.
func (o *Observation) Previous() (p Previous) {
	_ = json.Unmarshal([]byte(o.Read(PreviousFile)), &p) // then there is nothing to undo
	return p
}

// Proposal is an edit that migrate brings from one node to the others.
type Proposal struct {
	From     string    `json:"from"`
	At       time.Time `json:"at"`
	Base     Version   `json:"base"`
	New      Version   `json:"new"`
	IsForced bool      `json:"forced,omitempty"`  // it also replaces the edits of other nodes
	IsForNew bool      `json:"for_new,omitempty"` // the node is joining, so its options need no trial
	Undoes   string    `json:"undoes,omitempty"`  // the ID of the proposal whose [Previous] returns
}

// ID identifies the proposal in a [Receipt].
func (p Proposal) ID() string { return p.From + " " + p.At.UTC().Format(time.RFC3339Nano) }

// HasSettings reports whether the proposal can change a setting.
func (p Proposal) HasSettings() bool {
	return p.IsForced || len(p.New.Settings.Changed(p.Base.Settings)) > 0
}

// HasOptions reports whether an option was edited.
func (p Proposal) HasOptions() bool { return len(p.New.Options.Changed(p.Base.Options)) > 0 }

// Reversed returns the proposal that undoes this one.
func (p Proposal) Reversed() Proposal {
	return Proposal{From: p.From, At: p.At.Add(time.Nanosecond), Base: p.New, New: p.Base, Undoes: p.ID()}
}

// HasKey reports whether a sealed proposal is private.
func (o *Observation) HasKey() bool { return o.Read(CorosyncKeyFile) != "" }

// digest returns a hash from which only root can guess a text.
func (o *Observation) digest(purpose, text string) []byte {
	mac := hmac.New(sha256.New, []byte(o.Read(CorosyncKeyFile)))
	mac.Write([]byte("holdfast " + purpose + "\n" + text))
	return mac.Sum(nil)
}

func (o *Observation) proposalCipher() cipher.AEAD {
	block, _ := aes.NewCipher(o.digest("key", "")) // it fails only for another size of the key
	aead, _ := cipher.NewGCM(block)                // the same for the block
	return aead
}

// Seal encrypts and authenticates a proposal, because the group haclient can read and send the messages of Corosync. The nonce
// follows from the content, so that a plan stays a pure function.
func (o *Observation) Seal(p Proposal) string {
	text, _ := json.Marshal(p) // it has only plain values
	aead := o.proposalCipher()
	nonce := o.digest("nonce", string(text))[:aead.NonceSize()]
	return base64.StdEncoding.EncodeToString(append(nonce, aead.Seal(nil, nonce, text, nil)...))
}

// ErrOtherKey means that a proposal is not from root on a node of this cluster.
var ErrOtherKey = errors.New(CorosyncKeyFile + " differs between the nodes, so they cannot exchange their files; copy it with scp -p")

// Open returns the proposal in the result of [Observation.Seal].
func (o *Observation) Open(sealed string) (p Proposal, err error) {
	aead := o.proposalCipher()
	data, err := base64.StdEncoding.DecodeString(sealed)
	if err != nil || len(data) < aead.NonceSize() {
		return p, ErrOtherKey
	}
	text, err := aead.Open(nil, data[:aead.NonceSize()], data[aead.NonceSize():], nil)
	if err != nil {
		return p, ErrOtherKey
	}
	return p, json.Unmarshal(text, &p)
}

// optionsDigest lets the nodes compare their [config.ServerFile]; "" if that cannot be read.
func (o *Observation) optionsDigest() string {
	options, err := config.ParseServerFile(o.Read(config.ServerFile))
	if err != nil || !o.HasKey() {
		return ""
	}
	return hex.EncodeToString(o.digest("options", options.String())[:8])
}

// The questions about proposals.
const (
	Judging  Question = "judge"    // with a proposal: for a [Judgement]
	Receipts Question = "receipts" // for the last [Receipt]
	storing  Question = "store files "
)

// Storing asks some nodes to store the proposal that comes with it.
func Storing(nodes ...string) Question { return storing + Question(strings.Join(nodes, " ")) }

// Recipients returns the nodes in [Storing], and none for another question.
func (q Question) Recipients() []string {
	if nodes, found := strings.CutPrefix(string(q), string(storing)); found {
		return strings.Fields(nodes)
	}
	return nil
}

// With returns the question with a sealed proposal. A node answers it as if it had stored that proposal.
func (q Question) With(sealed string) Question { return q + Question("\n"+sealed) }

// Split undoes [Question.With].
func (q Question) Split() (plain Question, sealed string) {
	before, sealed, _ := strings.Cut(string(q), "\n")
	return Question(before), sealed
}

// Judgement is what a node has found about a proposal. It has no secret.
type Judgement struct {
	Problem  string   `json:"problem,omitempty"` // with the remedy
	Warnings []string `json:"warnings,omitempty"`
	Files    []string `json:"files,omitempty"` // that the proposal changes
	Live     []string `json:"live,omitempty"`  // NAME=VALUE for what the running server would get at once
	// IsPending: the node needs more than that, such as a restart.
	IsPending bool `json:"pending,omitempty"`
}

// Receipt is the result of storing a proposal.
type Receipt struct {
	ID        string `json:"id"`
	Error     string `json:"error,omitempty"`
	IsPending bool   `json:"pending,omitempty"` // the server needs a restart for its options
	IsRunning bool   `json:"running,omitempty"` // the node is storing the next one
}

func (o *Observation) receipt() *Receipt {
	var r Receipt
	r.IsRunning = !o.Unit(Receiver).IsDown()
	_ = json.Unmarshal([]byte(o.Read(ReceiptFile)), &r) // there is none before the first proposal after a boot
	return &r
}

// assumed is a machine with other settings, or with a proposal for the other nodes.
type assumed struct {
	Source
	settings, sealed string
}

func (a assumed) Read(path string) string {
	if path == config.File && a.settings != "" {
		return a.settings
	}
	return a.Source.Read(path)
}

func (a assumed) Ask(question string) [][]byte {
	if a.sealed != "" {
		question = string(Question(question).With(a.sealed))
	}
	return a.Source.Ask(question)
}

// WithSettings returns a new observation in which [config.File] has another text.
func (o *Observation) WithSettings(text string) *Observation {
	return &Observation{Source: assumed{Source: o.Source, settings: text}, Node: o.Node, IsRoot: o.IsRoot}
}

// WithProposal returns a new observation in which the other nodes answer as if they had stored a proposal.
func (o *Observation) WithProposal(p Proposal) *Observation {
	return &Observation{Source: assumed{Source: o.Source, sealed: o.Seal(p)}, Node: o.Node, IsRoot: o.IsRoot}
}
