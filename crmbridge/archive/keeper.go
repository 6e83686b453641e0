package archive

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"holdfast/crmbridge/incident"
)

const (
	// SaveInterval is the time between two versions of a part without new records.
	SaveInterval = time.Minute
	// maxUnsaved is the number of parts that wait in memory while the disk is full: two months of an ordinary cluster.
	maxUnsaved = 64
)

// Keeper keeps what the daemon records. Only Run and Close wait for the disk.
type Keeper struct {
	store   Store
	node    string
	started time.Time
	log     *slog.Logger
	due     chan struct{} // receives a value when there is a version to save

	mu         sync.Mutex // guards what follows
	ledger     *ledger
	unsaved    []File // the oldest first
	hasDropped bool   // only the journal has some of this run
}

// NewKeeper returns the keeper for a run of the daemon, which has written nothing to the journal before started.
func NewKeeper(store Store, node string, started time.Time, log *slog.Logger) *Keeper {
	k := &Keeper{store: store, node: node, started: started, log: log, due: make(chan struct{}, 1)}
	k.ledger = newLedger(node, k.now())
	return k
}

func (k *Keeper) now() incident.Moment {
	now := time.Now()
	return incident.Moment{Wall: now.UTC(), Mono: now.Sub(k.started)}
}

// AddEvent follows whether this node would record an interruption.
func (k *Keeper) AddEvent(e incident.Event) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ledger.observe(e, k.now())
}

// AddRecord keeps a record.
func (k *Keeper) AddRecord(r incident.Record) error {
	k.mu.Lock()
	err := k.ledger.record(r, k.now())
	k.mu.Unlock()
	k.settle(RecordDelay)
	return err
}

// settle makes a new version of the part, and lets Run save it.
func (k *Keeper) settle(delay time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f, err := k.ledger.settle(k.now(), delay)
	if err != nil {
		k.hasDropped = true
		k.log.Error("cannot encode the records to keep", "error", err)
		return
	}
	k.unsaved = append(slices.DeleteFunc(k.unsaved, func(old File) bool { return old.Name.key() == f.Name.key() }), f)
	if len(k.unsaved) > maxUnsaved {
		k.unsaved, k.hasDropped = slices.Delete(k.unsaved, 0, 1), true
	}
	select {
	case k.due <- struct{}{}:
	default:
	}
}

// Run saves each record at once, and the covered time regularly, until ctx ends. What cannot be saved is tried again.
func (k *Keeper) Run(ctx context.Context) {
	ticker := time.NewTicker(SaveInterval)
	defer ticker.Stop()
	for isFailing := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			k.settle(RecordDelay)
		case <-k.due:
			err := k.save()
			if err != nil && !isFailing {
				k.log.Error("cannot save the records; they wait in memory, and the daemon tries again every minute", "error", err)
			} else if err == nil && isFailing {
				k.log.Info("the records are saved again")
			}
			isFailing = err != nil
		}
	}
}

func (k *Keeper) save() error {
	files := k.unsavedFiles()
	if err := k.store.Put(files...); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsaved = slices.DeleteFunc(k.unsaved, func(f File) bool {
		return slices.ContainsFunc(files, func(saved File) bool { return saved.Name == f.Name })
	})
	return nil
}

func (k *Keeper) unsavedFiles() []File {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.unsaved)
}

// hasJournal reports whether the parts have all that this node's journal has.
func (k *Keeper) hasJournal() bool {
	isRead := k.store.JournalReadUntil().Equal(k.started)
	k.mu.Lock()
	defer k.mu.Unlock()
	return isRead && !k.hasDropped
}

// Close saves the rest, after Run has returned, and the daemon has written its last journal entry.
func (k *Keeper) Close() error {
	k.mu.Lock()
	isEmpty := !k.ledger.hasCIB && len(k.ledger.part.Records) == 0 // a daemon that cannot start would write a file each second
	k.mu.Unlock()
	if !isEmpty {
		k.settle(0)
	}
	err := k.save()
	if err == nil && k.hasJournal() {
		err = k.store.SetJournalReadUntil(time.Now())
	}
	return err
}
