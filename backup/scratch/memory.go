package scratch

import (
	"os"
	"strconv"

	"holdfast/backup/disk"
	"holdfast/internal/rules/capacity"
)

// bufferPool returns the size of InnoDB's buffer pool for the restored data in datadir, as the value of an option.
func bufferPool(datadir string) string {
	read := func(path string) string {
		text, _ := os.ReadFile(path) // most cgroups lack some files
		return string(text)
	}
	return strconv.Itoa(poolMegabytes(read, disk.Size(datadir))) + "M"
}

// poolMegabytes leaves the server of the node its memory. That server may not have filled its own pool yet, or may start at
// any time, so what is available now is only one of the limits. By default it leaves 30% of the machine to others.
func poolMegabytes(files capacity.Files, dataBytes int64) int {
	const least, chunk = 256, 128 // the sizes of the server leave room for the least
	total, available := files.Memory(files.Cgroups("self", ""))
	// InnoDB uses memory for each page of its pool, also for an empty one.
	megabytes := int(min(total/8, available/3, 2*float64(dataBytes)) / (1 << 20))
	return max(megabytes/chunk*chunk, least)
}
