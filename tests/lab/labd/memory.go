package labd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	// defaultMemory lets three labs run on a machine with 24 GB.
	defaultMemory = 2 << 30
	// memoryMount has the memory controller of cgroup v1, in the lab daemon and in each node.
	memoryMount = "/run/cgroup-memory"
	// memoryDropIn limits the server of a node on a host without that controller.
	memoryDropIn = "etc/systemd/system/mariadb.service.d/00-lab-memory.conf"
)

func (c Config) memory() int64 { return cmp.Or(c.Memory, defaultMemory) }

// mountMemoryController does nothing on a host without the memory controller of cgroup v1.
func mountMemoryController() error {
	if _, ok := ownCgroup("memory"); !ok {
		return nil
	}
	return errors.Join(os.Mkdir(memoryMount, 0o755), unix.Mount("cgroup", memoryMount, "cgroup", 0, "memory"))
}

// limitMemory prepares the limit of a node, and returns the beginning of the command that boots the node within it.
//
// With cgroup v1, the node gets a cgroup below that of the lab daemon, and sees it as a container does. With cgroup v2,
// a node cannot see a limit above its own cgroups. Only its server gets one then, so that it has the same sizes.
func (n *node) limitMemory() ([]string, error) {
	limit := strconv.FormatInt(n.lab.memory(), 10)
	own, ok := ownCgroup("memory")
	dir := filepath.Join(memoryMount, own, CgroupName(n.lab.ID), n.config.Name)
	// The kernel starts a process in a cgroup only with version 2.
	command := []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, dir + "/cgroup.procs", nspawnProgram, "--bind-ro=" + dir + ":" + memoryMount}
	file, text := dir+"/memory.limit_in_bytes", limit
	if !ok {
		command, file, text = []string{nspawnProgram}, filepath.Join(n.root, memoryDropIn), "[Service]\nMemoryMax="+limit+"\n"
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
		return nil, fmt.Errorf("limit the memory of %s: %w", n.config.Name, err)
	}
	return command, nil
}

// RemoveMemoryCgroup removes the cgroups of a lab in the memory controller of cgroup v1, which is mounted at mount. See
// [RemoveCgroup].
func RemoveMemoryCgroup(ctx context.Context, mount, id string) error {
	own, ok := ownCgroup("memory")
	if !ok {
		return nil
	}
	return RemoveCgroup(ctx, filepath.Join(mount, own, CgroupName(id)))
}
