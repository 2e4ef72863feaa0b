"""Debian in an emulated machine without a network device, for what cannot run on every host: Docker, systemd and Kubernetes. It needs root, but not KVM."""

import dataclasses
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence

import debian_root

BASE_PACKAGES = ("linux-image-cloud-amd64", "tiny-initramfs", "kmod", "iproute2")
# Runs the test and stops the machine. The test's folder is mounted on /mnt.
RUN_TEST = """#!/bin/bash
export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
(cd /mnt && ./run </dev/null)
echo "guest exit code $?"
echo o >/proc/sysrq-trigger
sleep 60
"""
# A first process that starts no service.
SHELL_INIT = """#!/bin/bash
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mountpoint -q /proc || mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mkdir -p /dev/pts /dev/shm
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
mount -t devpts devpts /dev/pts
mount -t tmpfs tmpfs /run
hostname guest
ip link set lo up
/mnt/run_test
"""
# Makes systemd the first process, with the test as a service. The guest needs the package systemd.
SYSTEMD_INIT = """#!/bin/sh
cat >/etc/systemd/system/guest-test.service <<UNIT
[Service]
ExecStart=/mnt/run_test
StandardOutput=tty
TTYPath=/dev/console
UNIT
exec /lib/systemd/systemd
"""
SYSTEMD_OPTIONS = "systemd.wants=guest-test.service systemd.mask=getty.target systemd.hostname=guest systemd.show_status=false"


def select_checks(requested: Sequence[str], known: Sequence[str]) -> Sequence[str]:
    """All of them by default. Exits if one is unknown."""
    if not set(requested) <= set(known):
        print(f"the checks are: {' '.join(known)}")
        sys.exit(2)
    return requested or known


def _make_disk(folder: pathlib.Path, disk: pathlib.Path, size: str) -> None:
    subprocess.run(["mkfs.ext4", "-q", "-O", "^has_journal", "-d", folder, disk, size], check=True, stdout=subprocess.DEVNULL)


@dataclasses.dataclass(frozen=True)
class Guest:
    """A machine whose root disk is cached under `name`. `init` is the script of its first process, which must start /mnt/run_test."""

    name: str
    packages: tuple[str, ...]
    init: str = SHELL_INIT
    memory: str = "4G"

    def _build(self, place: pathlib.Path) -> None:
        root = place / "root"
        subprocess.run(["cp", "--archive", f"{debian_root.cached_base()}/.", root], check=True)
        debian_root.install(root, BASE_PACKAGES + self.packages)
        modules = "--auto-modules=no --include-modules=virtio_pci,virtio_blk,ext4 --microcode=no"
        subprocess.run(debian_root.command(root, f"mktirfs -o /boot/guest.img {modules} $(ls /lib/modules)"), check=True)
        (root / "etc/hosts").write_text("127.0.0.1 localhost guest\n")
        (root / "etc/resolv.conf").write_text("")
        _make_disk(root, place / "root.img", "8G")
        shutil.copy(next(root.glob("boot/vmlinuz-*")), place / "kernel")
        shutil.copy(root / "boot/guest.img", place / "initrd")
        shutil.rmtree(root)

    def files(self) -> pathlib.Path:
        """The folder with the kernel and the root disk, which are built the first time."""
        return pathlib.Path(debian_root.cached(self.name, " ".join(BASE_PACKAGES + self.packages), self._build))

    def command(self, folder: pathlib.Path) -> list[str]:
        """Copies `folder` to a disk beside it, and returns the command that starts the machine. The guest's changes are discarded."""
        guest = self.files()
        for name, script in (("init", self.init), ("run_test", RUN_TEST)):
            (folder / name).write_text(script)
            (folder / name).chmod(0o755)
        disk = folder.with_suffix(".img")
        _make_disk(folder, disk, "2G")
        drives = [word for file in (guest / "root.img", disk) for word in ("-drive", f"file={file},format=raw,if=virtio,snapshot=on")]
        start = 'init=/bin/sh -- -c "mount /dev/vdb /mnt && exec /mnt/init"'
        # With -icount, the guest's clock counts its instructions, so a slow or busy host causes no timeouts in it.
        return ["qemu-system-x86_64", "-accel", "tcg", "-icount", "shift=0", "-cpu", "Westmere", "-m", self.memory, "-nodefaults",
                "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot", *drives,
                "-kernel", str(guest / "kernel"), "-initrd", str(guest / "initrd"),
                "-append", f"root=/dev/vda rw console=ttyS0 quiet panic=-1 apparmor=0 mitigations=off {SYSTEMD_OPTIONS} {start}"]

    def run(self, folder: pathlib.Path, seconds: int) -> int:
        """Runs `folder`/run as root in a copy of the folder, prints its output and returns its exit code."""
        exit_code = 1
        with subprocess.Popen(["timeout", str(seconds), *self.command(folder)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                              errors="replace") as machine:
            for line in machine.stdout or ():
                if found := re.fullmatch(r"guest exit code (\d+)\s*", line):
                    exit_code = int(found[1])
                print(line.rstrip(), flush=True)
        return exit_code
