"""Sandboxes such as gVisor, and some file systems, lack system calls that Braid uses only for speed. A seccomp filter makes all of them fail."""

import ctypes
import errno
import json
import pathlib
import platform
import struct
import subprocess
import tempfile
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, SANITIZED, TEST_DEFAULTS, BraidProcess
from harness.server_process import clean_environment, reserve_port

ERRORS = (errno.ENOSYS, errno.EINVAL, errno.EOPNOTSUPP)
MACHINES = ("x86_64", "aarch64")
OPTIONAL_CALLS = {"fallocate": (285, 47), "sync_file_range": (277, 84), "syncfs": (306, 267), "fadvise64": (221, 223), "madvise": (28, 233),
                  "mincore": (27, 232), "sendfile": (40, 71), "splice": (275, 76), "vmsplice": (278, 75), "preadv2": (327, 286), "statx": (332, 291),
                  "pidfd_open": (434, 434), "process_madvise": (440, 440), "unshare": (272, 97), "memfd_create": (319, 279), "prctl": (157, 167),
                  "sched_getaffinity": (204, 123), "getrusage": (98, 165), "copy_file_range": (326, 285), "timerfd_create": (283, 85)}


def failing_with(error):
    """A function for preexec_fn."""
    if SANITIZED or platform.machine() not in MACHINES:
        raise unittest.SkipTest("a sanitizer needs these calls, and their numbers are known for two architectures")
    load_number, skip_unless_equal, leave, fail, allow, no_new_privileges, set_seccomp, filter_mode = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000, 38, 22, 2
    code = [(load_number, 0, 0, 0)]
    for numbers in OPTIONAL_CALLS.values():
        code += [(skip_unless_equal, 0, 1, numbers[MACHINES.index(platform.machine())]), (leave, 0, 0, fail | error)]
    code.append((leave, 0, 0, allow))
    instructions = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in code))
    prctl = ctypes.CDLL(None).prctl

    def install():
        program = struct.pack("HP", len(code), ctypes.addressof(instructions))
        assert prctl(no_new_privileges, *map(ctypes.c_ulong, (1, 0, 0, 0))) == 0 and prctl(set_seccomp, ctypes.c_ulong(filter_mode), program) == 0
    return install


class MissingCalls(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def braid(self, error, *arguments, stdin="", seconds=PATIENCE_SECONDS):
        ended = subprocess.run([PROGRAM, *map(str, arguments)], input=stdin, capture_output=True, text=True, env=clean_environment(),
                               preexec_fn=failing_with(error), timeout=seconds, check=False)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout


class Serving(MissingCalls):
    def test_records_are_written_and_read_from_the_files_after_a_restart(self):
        records = "".join(f"{number:01000}\n" for number in range(2000))
        for error, layout in zip(ERRORS, ("hybrid", "shared-log", "log-per-partition"), strict=True):
            with self.subTest(errno.errorcode[error]):
                address, directory = f"127.0.0.1:{reserve_port()}", self.folder / layout
                directory.mkdir()
                settings = {**TEST_DEFAULTS, "listeners": f"PLAINTEXT://{address}", "log.dirs": directory, "http.listener": ""}
                broker = BraidProcess(directory, settings, ["--layout", layout], preexec_fn=failing_with(error))
                self.addCleanup(broker.close)
                broker.start()
                self.braid(error, "topic", "produce", "t", "-b", address, stdin=records)
                self.assertEqual(broker.stop(), 0, broker.log())
                broker.start()
                self.assertEqual(self.braid(error, "topic", "consume", "t", "-b", address), records)
                self.assertEqual(broker.stop(), 0, broker.log())
                self.assertNotRegex(broker.log(), "ERROR|not implemented|Invalid argument")


class Comparing(MissingCalls):
    def test_no_case_fails(self):
        for error in ERRORS:
            with self.subTest(errno.errorcode[error]):
                out = self.folder / str(error)
                self.braid(error, "compare", "--out", out, "--seconds", "0.02", "--bytes", "4MiB", "--override", "commitlog.tail.bytes=1048576",
                           "--partitions", "10", "--lifecycle-partitions", "1", "--rounds", "1", seconds=20 * PATIENCE_SECONDS)
                self.assertTrue(json.loads((out / "results.json").read_text())["complete"])


if __name__ == "__main__":
    unittest.main()
