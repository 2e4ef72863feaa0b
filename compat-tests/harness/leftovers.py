"""Finds and stops the servers of a cluster that another process started."""

import contextlib
import os
import pathlib
import re
import select
import signal
import time

from harness import pidfd

STOP_SECONDS = 30  # then they are killed
KINDS = ("broker", "etcd")  # in the order in which they stop


def process_ids(directory: pathlib.Path, kind: str) -> list[int]:
    """A server's standard output is its log in the cluster's directory. Unlike a recorded process id, that cannot come to mean another process."""
    log = re.compile(rf"{re.escape(str(directory.resolve()))}/{kind}-\d+\.log")
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # it has ended, or belongs to another user
            if log.fullmatch(os.readlink(f"/proc/{pid}/fd/1")):
                found.append(int(pid))
    return found


def stop_servers(directory: pathlib.Path) -> None:
    """Their files stay."""
    for kind in KINDS:
        for number in (signal.SIGTERM, signal.SIGKILL):
            _signal_and_wait(process_ids(directory, kind), number)


def _signal_and_wait(pids: list[int], number: int) -> None:
    with contextlib.ExitStack() as stack:
        handles = []
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                handles.append(pidfd.open_process(pid))
                stack.callback(os.close, handles[-1])
                pidfd.send_signal(handles[-1], number)
        deadline = time.monotonic() + STOP_SECONDS
        for handle in handles:
            poller = select.poll()
            poller.register(handle, select.POLLIN)
            poller.poll(max(deadline - time.monotonic(), 0) * 1000)
