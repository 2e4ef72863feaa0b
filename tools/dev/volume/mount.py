"""Mounts a volume for the duration of a `with` block."""

import contextlib
import os
import pathlib
import re
import select
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from harness.broker import PROGRAM
from volume.limits import Model

SERVER = pathlib.Path(PROGRAM).absolute().with_name("volume_server")
DEVICES = {"/dev/fuse": "FUSE (modprobe fuse)", "/dev/loop-control": "loop devices (modprobe loop)"}
PACKAGES = {"losetup": "mount", "mount": "mount", "umount": "mount"}
FILE_SYSTEMS = {"ext4": {"mkfs.ext4": "e2fsprogs"}, "xfs": {"mkfs.xfs": "xfsprogs"}}
STEP_SECONDS = 120  # the longest step is the unmount, which writes all dirty pages
CAP_SYS_ADMIN = 21


class VolumeError(Exception):
    """A volume could not be mounted, or has failed. The text says why."""


def may_mount() -> bool:
    """Root in an ordinary container lacks the capability, and root in a user namespace cannot mount ext4."""
    capabilities = int(re.findall(r"CapEff:\s*(\w+)", pathlib.Path("/proc/self/status").read_text())[0], 16)
    users = pathlib.Path("/proc/self/uid_map")
    is_host_user = not users.exists() or users.read_text().split() == ["0", "0", str(2**32 - 1)]
    return os.geteuid() == 0 and bool(capabilities >> CAP_SYS_ADMIN & 1) and is_host_user


def missing_requirement(file_system: str = "ext4") -> str:
    """Why this process cannot mount a volume. Empty if it can."""
    if not may_mount():
        return "a volume needs root with CAP_SYS_ADMIN: use sudo, or a privileged container"
    for device, feature in DEVICES.items():
        try:
            os.close(os.open(device, os.O_RDWR))
        except OSError as error:
            return f"a volume needs {feature}: cannot open {device}: {error.strerror}"
    for program, package in (PACKAGES | FILE_SYSTEMS[file_system]).items():
        if not shutil.which(program):
            return f"a volume needs {program}: apt-get install {package}"
    if file_system != "ext4" and file_system not in pathlib.Path("/proc/filesystems").read_text().split():
        return f"the kernel has no {file_system} (modprobe {file_system})"
    return "" if SERVER.exists() else f"a volume needs {SERVER}, which is built with the tests if libfuse3-dev is installed"


def announces_start(process: subprocess.Popen[bytes]) -> bool:
    """Whether the process prints a line before it exits or the time is up."""
    assert process.stdout
    poller = select.poll()
    poller.register(process.stdout, select.POLLIN)
    with process.stdout:
        return bool(poller.poll(1000 * STEP_SECONDS) and process.stdout.readline())


@contextlib.contextmanager
def mounted(directory: pathlib.Path, model: Model, gib: int, file_system: str = "ext4") -> Iterator[pathlib.Path]:
    """Mounts an empty volume on `directory`, which must be empty or absent. Its contents are lost afterwards. Raises VolumeError.

    A process in another session owns the mounts, and removes them when its standard input closes. That also happens if the caller is killed."""
    command = [sys.executable, "-B", "-m", "volume", str(directory.absolute()), f"--volume={model.argument()}", f"--volume-gib={gib}",
               f"--file-system={file_system}"]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with tempfile.TemporaryFile("w+") as errors:
        owner = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, env=environment, start_new_session=True)
        assert owner.stdin
        try:
            if not announces_start(owner):
                raise VolumeError(f"cannot mount a volume on {directory}")
            yield directory
        finally:
            owner.stdin.close()
            if owner.wait(2 * STEP_SECONDS) != 0:
                errors.seek(0)
                raise VolumeError(errors.read().strip() or f"the owner of the volume on {directory} exited with code {owner.returncode}")
