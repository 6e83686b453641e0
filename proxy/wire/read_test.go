package wire

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
)

func noise(size int) []byte {
	b := make([]byte, min(size, 100_003))
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(b)
	return bytes.Repeat(b, size/max(len(b), 1)+1)[:size]
}

// sent returns a connection from which these packets can be read.
func sent(t *testing.T, packets ...[]byte) *Conn {
	t.Helper()
	c := NewConn(&trickle{piece: 50_000})
	for _, packet := range packets {
		c.AddCommand(packet)
	}
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	return c
}

func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestLargePacketsAreCountedWhileTheyAreValid(t *testing.T) {
	for _, size := range []int{pooledSize - 1, pooledSize, pooledSize + 1, MaxChunk - 1, MaxChunk, MaxChunk + 1, 2*MaxChunk + 70_000} {
		packet := noise(size)
		c := sent(t, packet, []byte("next"), packet)
		c.Budget = NewBudget(int64(size))
		for _, free := range []func(){func() { _, _ = c.ReadPacket(4) }, c.Release} {
			got, err := c.ReadPacket(size)
			if err != nil || !bytes.Equal(got, packet) || int(c.Sequence) != size/MaxChunk+1 {
				t.Fatalf("%d bytes: got %d, sequence %d: %v", size, len(got), c.Sequence, err)
			}
			if used := c.Budget.Used(); (used == int64(size)) != (size > pooledSize) {
				t.Errorf("%d bytes count as %d", size, used)
			}
			if free(); c.Budget.Used() != 0 {
				t.Errorf("%d bytes leave %d reserved", size, c.Budget.Used())
			}
		}
	}
}

func TestPacketWithoutRoomIsSkipped(t *testing.T) {
	for _, test := range []struct{ size, room int }{
		{pooledSize + 1, 0}, {MaxChunk, 0}, {2*MaxChunk + 5, MaxChunk}, {MaxChunk + 5, MaxChunk + 4},
	} {
		packet := noise(test.size)
		c := sent(t, packet, []byte("next"))
		c.Budget = NewBudget(int64(test.room))
		allocated := allocatedBy(func() {
			head, err := c.ReadPacket(test.size)
			if !errors.Is(err, ErrNoMemory) || !bytes.Equal(head, packet[:headSize]) || int(c.Sequence) != test.size/MaxChunk+1 {
				t.Fatalf("%+v: got %d bytes, sequence %d: %v", test, len(head), c.Sequence, err)
			}
		})
		if allocated > 1<<20 || c.Budget.Used() != 0 {
			t.Errorf("%+v: allocated %d, reserved %d", test, allocated, c.Budget.Used())
		}
		if next, err := c.ReadPacket(4); string(next) != "next" {
			t.Errorf("%+v: then %q: %v", test, next, err)
		}
	}
}

func TestLimitHoldsWithAndWithoutRoom(t *testing.T) {
	for _, room := range []int64{0, 1 << 30} {
		c := sent(t, noise(MaxChunk+10))
		c.Budget = NewBudget(room)
		if _, err := c.ReadPacket(MaxChunk + 9); !errors.Is(err, ErrTooLarge) || c.Budget.Used() != 0 {
			t.Errorf("room %d: reserved %d: %v", room, c.Budget.Used(), err)
		}
	}
}

func TestHeaderAloneGetsNoMemory(t *testing.T) {
	for _, budget := range []*Budget{nil, NewBudget(1 << 30)} {
		for _, low := range []byte{0xfe, 0xff} {
			peer := &trickle{piece: 100}
			peer.Buffer.Write([]byte{low, 0xff, 0xff, 0, 'a'})
			c := NewConn(peer)
			c.Budget = budget
			var err error
			allocated := allocatedBy(func() { _, err = c.ReadPacket(1 << 30) })
			if allocated > pooledSize/2 || err == nil || budget.Used() != 0 {
				t.Errorf("allocated %d, reserved %d: %v", allocated, budget.Used(), err)
			}
		}
	}
}

type sink struct{ trickle }

func (*sink) Write(p []byte) (int, error) { return io.Discard.Write(p) }

func TestLargePacketPassesWithOneAllocation(t *testing.T) {
	const size = 3 * MaxChunk
	from, to := sent(t, noise(size)), NewConn(&sink{})
	allocated := allocatedBy(func() {
		packet, err := from.ReadPacket(size)
		to.AddCommand(packet)
		if pending := to.PendingSize(); errors.Join(err, to.Flush()) != nil || pending != size+4*headerSize {
			t.Fatalf("%d bytes were pending: %v", pending, err)
		}
	})
	if allocated > size+1<<20 {
		t.Errorf("allocated %d bytes for %d", allocated, size)
	}
}

// A session reads the next row before it sends the first one.
func TestAddedChunksSurviveLaterReads(t *testing.T) {
	rows := [][]byte{noise(100_000), noise(10), noise(pooledSize), noise(100_001), noise(pooledSize + 1)}
	from, to := sent(t, rows...), sent(t)
	for range rows {
		chunk, _ := from.ReadChunk(MaxChunk)
		to.AddChunk(chunk)
	}
	if err := to.Flush(); err != nil {
		t.Fatal(err)
	}
	for i, row := range rows {
		if got, err := to.ReadChunk(MaxChunk); !bytes.Equal(got, row) {
			t.Errorf("row %d has %d bytes: %v", i, len(got), err)
		}
	}
}

func TestPartsAddUpToTheirPackets(t *testing.T) {
	rows := [][]byte{nil, noise(pooledSize), noise(pooledSize + 1), noise(3 * partSize), noise(MaxChunk), noise(MaxChunk + 70_000)}
	from, to := sent(t, rows...), sent(t)
	for i, row := range rows {
		to.Sequence = 0
		for part, isEnd := (Part{}), false; !isEnd; isEnd = part.EndsPacket() {
			var err error
			if part, err = from.ReadPart(part); err == nil && i == 2 {
				part, err = from.ReadRest(part)
			} else if len(part.Bytes) > pooledSize {
				t.Fatalf("row %d has a part of %d bytes", i, len(part.Bytes))
			}
			if to.AddPart(part); errors.Join(err, to.Flush()) != nil {
				t.Fatalf("row %d: %v", i, err)
			}
		}
		if got, err := to.ReadPacket(1 << 30); !bytes.Equal(got, row) {
			t.Errorf("row %d has %d bytes: %v", i, len(got), err)
		}
	}
}
