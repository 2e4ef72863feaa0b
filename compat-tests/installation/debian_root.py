"""Minimal Debian roots made by debootstrap, and commands inside them. Everything here needs root."""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator

from harness.fetched import NotRun

# How this machine reaches its package mirrors.
HOST_SETTINGS = ["/etc/hosts", "/etc/resolv.conf", "/etc/apt/apt.conf.d", "/usr/local/share/ca-certificates"]
# A shell command that prepares the root in $0. Run it in a mount namespace of its own, so that the mounts end with it.
MOUNT_KERNEL_FILES = 'mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc"'
CLONE_NEWNS = 0x20000
CACHE = pathlib.Path.home() / ".cache/braid/roots"


def can_mount() -> bool:
    """Root in a container may lack the capability."""
    return os.geteuid() == 0 and subprocess.run(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "true"], check=False).returncode == 0


@contextlib.contextmanager
def memory_directory() -> Iterator[pathlib.Path]:
    """A tmpfs that only this process and its children see. Unpacking into it does not delay the fsyncs of other tests."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError(ctypes.get_errno(), "cannot create a mount namespace")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    folder = tempfile.mkdtemp(prefix="braid-root-")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", folder], check=True)
    try:
        yield pathlib.Path(folder)
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)
        os.rmdir(folder)


def create(root: pathlib.Path, suite: str) -> None:
    """Raises NotRun if debootstrap is missing or fails, as it does without a mirror."""
    if shutil.which("debootstrap") is None:
        raise NotRun("debootstrap is missing")
    ended = subprocess.run(["debootstrap", "--variant=minbase", suite, root], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if ended.returncode != 0:
        raise NotRun(f"debootstrap failed: {ended.stdout[-500:]}")
    sources = root / "etc/apt/sources.list"
    mirror = sources.read_text().split()[1]
    # As in an installed system. Debian 12 has clang 22 only among its security updates.
    sources.write_text(f"deb {mirror} {suite} main\ndeb {mirror}-security {suite}-security main\n")
    for setting in map(pathlib.Path, HOST_SETTINGS):
        for path in setting.glob("*") if setting.is_dir() else [setting]:
            if path.is_file() and b"Invoke" not in path.read_bytes():  # apt hooks call programs that the root lacks
                subprocess.run(["install", "-D", "-m", "644", path, root / path.relative_to("/")], check=True)
    (root / "etc/pip.conf").write_text("[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n")  # conda-forge's Python has a list of its own
    (root / "etc/apt/apt.conf.d/80retries").write_text('Acquire::Retries "3";\nAcquire::Languages "none";\n')


def micromamba() -> str:
    """With it, ./dev fetches its toolchain. Raises NotRun if this machine lacks it."""
    if program := shutil.which("micromamba"):
        return program
    raise NotRun("micromamba is missing")


def command(root: pathlib.Path, script: str, user: str = "root", own_network: bool = False) -> list[str]:
    """Runs a shell script in the root, with the environment of a login. Its processes end with it."""
    network, loopback = (["--net"], "ip link set lo up && ") if own_network else ([], "")
    # The root must be a mount point: Java finds no file store otherwise, and Kafka cannot describe its log directories.
    enter = f'{loopback}mount --rbind "$0" "$0" && {MOUNT_KERNEL_FILES} && exec chroot "$0" su - "$1" -c "set -e; $2"'
    return ["unshare", "--mount", "--pid", "--fork", "--kill-child", *network, "sh", "-c", enter, str(root), user, script]


def install(root: pathlib.Path, packages: Iterable[str]) -> None:
    """Installs packages without starting their services."""
    script = ("printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d; apt-get update -q; DEBIAN_FRONTEND=noninteractive "
              f"apt-get install -yq --no-install-recommends -o DPkg::Options::=--force-unsafe-io {' '.join(packages)}; apt-get clean")
    subprocess.run(command(root, script), check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def cached(name: str, recipe: str, fill: Callable[[pathlib.Path], None]) -> pathlib.Path:
    """A folder that outlasts the build. `fill` runs on an empty one, the first time and whenever `recipe` changes."""
    place, stamp = CACHE / name, CACHE / f"{name}.recipe"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (place.exists() and stamp.exists() and stamp.read_text() == recipe):
            stamp.unlink(missing_ok=True)
            if place.exists():
                shutil.rmtree(place)
            place.mkdir()
            fill(place)
            stamp.write_text(recipe)
    return place


def cached_base() -> pathlib.Path:
    """A Debian 12 root to copy. It must not be changed."""
    return cached("bookworm", "minbase", lambda place: create(place, "bookworm"))
