package labd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
)

const (
	// KeyFile is the private key with which root logs in to a virtual machine, in the directory of its node.
	KeyFile = "ssh-key"
	// VirtualDiskSize is a [Config.DiskSize] with room for the disk of a virtual machine.
	VirtualDiskSize = 8 << 30

	// The disk of a virtual machine is a file on the data disk of its node. So a power cut loses the page cache of the
	// guest, and also what QEMU has written but not flushed, as a disk with a volatile cache does.
	virtualDiskFile, virtualDiskSize = "machine.img", "6G"
	copyTimeout                      = 5 * time.Minute
	// interfacesFile is what Debian's installer writes for a static address.
	interfacesFile = "auto lo\niface lo inet loopback\n\nallow-hotplug eth0\niface eth0 inet static\n\taddress %s/%d\n"
	// clockUnit takes the place of NTP, because the clock of a busy guest falls behind.
	clockUnit = `[Service]
ExecStart=sh -c 'while sleep 60; do date --set=@$$(cat /sys/class/rtc/rtc0/since_epoch) >/dev/null; done'
`
	fstabFile = "/dev/vda / ext4 errors=remount-ro 0 1\nshared " + SharedDirectory + " 9p trans=virtio,version=9p2000.L 0 0\n"
)

func (n *node) isVirtual() bool { return slices.Contains(n.lab.Virtual, n.config.Name) }

// makeVirtualDisk completes the root directory of a new node, and copies it to the disk of a virtual machine.
func (n *node) makeVirtualDisk(ctx context.Context) error {
	key := filepath.Join(n.lab.State, NodesDir, n.config.Name, KeyFile)
	if err := runTool(ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key); err != nil {
		return err
	}
	public, err := os.ReadFile(key + ".pub")
	if err != nil {
		return fmt.Errorf("read the key of the virtual machine: %w", err)
	}
	errs := []error{os.Mkdir(filepath.Join(n.root, SharedDirectory), 0o755), os.MkdirAll(filepath.Join(n.root, "root/.ssh"), 0o700)}
	for name, content := range map[string]string{
		"root/.ssh/authorized_keys":            string(public),
		"etc/network/interfaces":               fmt.Sprintf(interfacesFile, n.config.Address, n.lab.Switch.Prefix),
		"etc/systemd/system/lab-clock.service": clockUnit,
		"etc/fstab":                            fstabFile,
		// With PAM, each command would start a systemd for root.
		"etc/ssh/sshd_config.d/lab.conf": "UsePAM no\n",
	} {
		errs = append(errs, os.WriteFile(filepath.Join(n.root, name), []byte(content), 0o644))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("provision the virtual machine: %w", err)
	}
	return runTool(ctx, "mkfs."+diskType, "-q", "-d", n.root, filepath.Join(n.disk.mountPoint, virtualDiskFile), virtualDiskSize)
}

// qemuCommand returns the command that boots a virtual machine. It emulates the processor, so it also runs in another one.
func (n *node) qemuCommand() (*exec.Cmd, error) {
	address, err := netip.ParseAddr(n.config.Address)
	if err != nil {
		return nil, fmt.Errorf("read the address of %s: %w", n.config.Name, err)
	}
	return exec.Command("qemu-system-x86_64", "-nodefaults", "-accel", "tcg", "-m", fmt.Sprint(n.lab.memory()>>20),
		// An emulated processor cannot do the periodic work of a node in real time. So the clock of a busy guest counts
		// instructions, of 4 ns each.
		"-icount", "shift=2",
		// Without these instructions, TLS takes most of the time of a state transfer.
		"-cpu", "qemu64,+aes,+pclmulqdq,+ssse3,+sse4.1,+sse4.2",
		"-display", "none", "-serial", "stdio", "-kernel", filepath.Join(n.root, "vmlinuz"), "-initrd", filepath.Join(n.root, "initrd.img"),
		// With random addresses, QEMU translates the code of each library again for each process.
		"-append", "root=/dev/vda ro console=ttyS0 loglevel=4 net.ifnames=0 systemd.wants=lab-clock.service "+
			"mitigations=off norandmaps cryptomgr.notests",
		"-netdev", "tap,id=lab,script=no,downscript=no,ifname="+PortName(n.config.Name),
		"-device", fmt.Sprintf("virtio-net,netdev=lab,romfile=,mac=52:54:00:00:00:%02x", address.As4()[3]),
		"-drive", "if=virtio,format=raw,cache=writeback,file="+filepath.Join(n.disk.mountPoint, virtualDiskFile),
		"-virtfs", "local,mount_tag=shared,security_model=passthrough,path="+sharedSource, "-device", "virtio-rng"), nil
}

// connectVirtualPort connects the port that QEMU has created to the bridge.
func (n *node) connectVirtualPort() error {
	port, portErr := netlink.LinkByName(PortName(n.config.Name))
	bridge, bridgeErr := netlink.LinkByName(n.lab.bridgeOf(n.config.Name))
	if err := errors.Join(portErr, bridgeErr); err != nil {
		return err
	}
	return netlink.LinkSetMaster(port, bridge)
}
