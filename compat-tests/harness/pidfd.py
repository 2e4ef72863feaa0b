"""Descriptors of processes. Portable builds of Python lack os.pidfd_open, because they are compiled against old kernel headers."""

import ctypes
import os

PIDFD_SEND_SIGNAL, PIDFD_OPEN = 424, 434  # on x86-64 and arm64
_libc = ctypes.CDLL(None, use_errno=True)


def _system_call(*arguments: int) -> int:
    result = int(_libc.syscall(*map(ctypes.c_long, arguments)))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def open_process(pid: int) -> int:
    """The descriptor becomes readable when the process ends."""
    return _system_call(PIDFD_OPEN, pid, 0)


def send_signal(descriptor: int, number: int) -> None:
    _system_call(PIDFD_SEND_SIGNAL, descriptor, number, 0, 0)
