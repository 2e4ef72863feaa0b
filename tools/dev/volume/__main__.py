"""Mounts a file system on a block device with limits, until Ctrl-C or the end of standard input. The contents are in memory, and are lost afterwards."""

import argparse
import contextlib
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from volume.limits import CLOUD, Model, add_volume_options
from volume.mount import FILE_SYSTEMS, SERVER, STEP_SECONDS, VolumeError, announces_start, missing_requirement

BYTES_PER_INODE = 16384  # 65,536 files per GiB; a partition of Kafka has six
MKFS_OPTIONS = {"ext4": ("-m", 0, "-i", BYTES_PER_INODE, "-E", "nodiscard,assume_storage_prezeroed=1"), "xfs": ("-K",)}
SERVER_EXIT_SECONDS = 5


def run(*command: object) -> str:
    """Ctrl-C does not reach the command."""
    done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=STEP_SECONDS,
                          start_new_session=True, check=False)
    if done.returncode != 0:
        raise VolumeError(f"{command[0]} exited with code {done.returncode}: {done.stderr.strip()}")
    return done.stdout.strip()


def stop_server(server: subprocess.Popen[bytes]) -> None:
    """The server exits by itself unless a process still uses the volume. That process then gets I/O errors."""
    try:
        if server.wait(SERVER_EXIT_SECONDS) != 0:
            raise VolumeError(f"volume_server exited with code {server.returncode}" + "; did memory run out?" * (server.returncode == -signal.SIGKILL))
    except subprocess.TimeoutExpired:
        server.kill()
        server.wait(STEP_SECONDS)


@contextlib.contextmanager
def file_system(directory: pathlib.Path, model: Model, gib: int, kind: str) -> Iterator[str]:
    """Yields the loop device. Only the file system's mount keeps the device and the image alive, so the kernel releases both with it."""
    with contextlib.ExitStack() as teardown:
        with contextlib.ExitStack() as setup:
            image = setup.enter_context(tempfile.NamedTemporaryFile(prefix="braid-volume-")).name
            numbers = (gib << 30, model.iops, model.mib_per_second << 20, round(1000 * model.latency_ms))
            # A real disk does not wait for a processor.
            server = subprocess.Popen(["nice", "-n", "-10", str(SERVER), image, *map(str, numbers)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                      start_new_session=True)
            teardown.callback(stop_server, server)
            if not announces_start(server):
                raise VolumeError("volume_server did not start")
            setup.callback(run, "umount", "--lazy", image)
            device = run("losetup", "--find", "--show", "--direct-io=on", image)
            setup.callback(run, "losetup", "--detach", device)
            run(f"mkfs.{kind}", "-q", *MKFS_OPTIONS[kind], device)
            run("mount", "-t", kind, device, directory)
            teardown.callback(run, "umount", "--lazy", directory)
        if kind == "ext4":
            (directory / "lost+found").rmdir()  # Kafka refuses a data directory with a foreign folder
        yield device


def signal_pipe() -> int:
    """From now on a signal interrupts nothing, and only makes the returned descriptor readable."""
    readable, writable = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(writable)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: None)
    return readable


def serve(directory: pathlib.Path, model: Model, gib: int, kind: str) -> None:
    if reason := missing_requirement(kind):
        raise VolumeError(reason)
    directory.mkdir(parents=True, exist_ok=True)
    if directory.is_mount() or any(directory.iterdir()):
        raise VolumeError(f"{directory} must be an empty directory, and not a mount point")
    signals, standard_input = signal_pipe(), sys.stdin.fileno()
    with file_system(directory, model, gib, kind) as device:
        print(f"{directory} is on {device}: {gib} GiB of {kind}, {model}. Ctrl-C unmounts it and discards its contents.", flush=True)
        while signals not in select.select([signals, standard_input], [], [])[0] and os.read(standard_input, 4096):
            pass


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev volume", description=__doc__)
    parser.add_argument("directory", type=pathlib.Path, help="the mount point, which must be empty or absent")
    add_volume_options(parser, "the limits, by default cloud")
    parser.add_argument("--file-system", choices=FILE_SYSTEMS, default="ext4", help="default: %(default)s")
    options = parser.parse_args()
    try:
        serve(options.directory.resolve(), options.volume or CLOUD, options.volume_gib, options.file_system)
    except (VolumeError, OSError, subprocess.TimeoutExpired) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
