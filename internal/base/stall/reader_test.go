package stall

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderBlocksOnlyOneThread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Reader[int]
		disk, reads := make(chan struct{}), 0
		read := func() (int, error) {
			<-disk
			reads++
			return reads, nil
		}
		for range 3 {
			if _, err := r.Read("file", time.Second, read); err == nil {
				t.Error("a read of a dead disk has succeeded")
			}
		}
		close(disk)
		synctest.Wait()
		if got, err := r.Read("file", time.Second, read); got != 2 || err != nil {
			t.Errorf("after the return of the disk: read number %d, error %v; want the second read", got, err)
		}
	})
}
