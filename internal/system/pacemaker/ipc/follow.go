package ipc

import (
	"context"
	"errors"
	"time"

	"holdfast/cib"
)

// followTimeout limits each request of FollowCIB.
const followTimeout = 30 * time.Second

// Update is a version of the CIB.
type Update struct {
	Document *cib.Document // FollowCIB changes it after the call
	At       time.Time     // when the whole CIB was asked for, or the patch was received
	Patch    *Patch        // nil if the whole CIB was read
	Changes  []cib.Change  // those of the patch
}

// FollowCIB keeps a copy of the CIB current, on a connection to ServiceCIB. It calls updated with the whole CIB, and then
// after each patch. If a patch is missing or does not fit, it calls interrupted with the reason, and begins again with a
// new document. It returns when ctx ends or the connection is lost, and always with an error.
func FollowCIB(ctx context.Context, c conn, updated func(Update), interrupted func(error)) error {
	limited, cancel := context.WithTimeout(ctx, followTimeout)
	changes, err := OpenCIB(limited, c)
	cancel()
	for err == nil {
		var gap error
		if gap, err = changes.followUntilGap(ctx, updated); gap != nil {
			interrupted(gap)
		}
	}
	return err
}

// followUntilGap reads the whole CIB and applies its patches. One of its results is not nil.
func (c *CIB) followUntilGap(ctx context.Context, updated func(Update)) (gap, err error) {
	limited, cancel := context.WithTimeout(ctx, followTimeout)
	snapshot, err := c.Follow(limited)
	cancel()
	if err != nil {
		return nil, err
	}
	document, err := cib.New(snapshot.CIB)
	if err != nil {
		return nil, err
	}
	updated(Update{Document: document, At: snapshot.Asked})
	for {
		patch, err := c.Next(ctx)
		if errors.Is(err, ErrGap) {
			return err, nil
		} else if err != nil {
			return nil, err
		}
		changes, err := document.Apply(patch.Diff)
		if err != nil {
			return err, nil
		}
		updated(Update{Document: document, At: patch.Received, Patch: &patch, Changes: changes})
	}
}
