"""Real volumes. Times have only lower bounds, which hold on a machine of any speed."""

import concurrent.futures
import mmap
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest

from harness.broker import PATIENCE_SECONDS, eventually
from volume.limits import CLOUD, Model
from volume.mount import VolumeError, announces_start, missing_requirement, mounted

BURST_SECONDS = 0.05


class Mount(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def read_seconds(self, model, count, size, threads):
        """Reads a file back past the page cache and compares it. The gaps keep the kernel from merging requests."""
        def read(at):
            with mmap.mmap(-1, size) as aligned:
                return os.preadv(file.fileno(), [aligned], at) == size and aligned[:] == data[at:at + size]

        data, path = os.urandom(2 * count * size), self.folder / "file"
        with mounted(self.folder, model, 1):
            path.write_bytes(data)
            with open(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb") as file, concurrent.futures.ThreadPoolExecutor(threads) as pool:
                os.fsync(file.fileno())
                began = time.monotonic()
                self.assertTrue(all(pool.map(read, range(0, len(data), 2 * size))))
                return time.monotonic() - began

    def test_operations_are_limited(self):
        self.assertGreater(self.read_seconds(Model(300, 1000, 0.001), 150, 4096, 8), 0.5 - BURST_SECONDS)

    def test_bandwidth_is_limited(self):
        self.assertGreater(self.read_seconds(Model(100_000, 8, 0.001), 4, 1 << 19, 4), 0.25 - BURST_SECONDS)

    def test_each_operation_has_the_latency(self):
        self.assertGreater(self.read_seconds(Model(100_000, 1000, 5), 50, 4096, 1), 0.25)

    def test_the_smallest_volume_is_empty_and_has_inodes_for_ten_thousand_partitions(self):
        with mounted(self.folder, CLOUD, 1):
            self.assertEqual(os.listdir(self.folder), [])
            self.assertGreater(os.statvfs(self.folder).f_favail, 60_000)

    def test_an_exception_unmounts_even_with_an_open_file(self):
        with self.assertRaises(KeyError), mounted(self.folder, CLOUD, 1):
            self.enterContext((self.folder / "file").open("w"))
            raise KeyError
        self.assertFalse(self.folder.is_mount())

    def test_a_directory_with_files_is_not_hidden(self):
        (self.folder / "file").touch()
        with self.assertRaisesRegex(VolumeError, "must be an empty directory"), mounted(self.folder, CLOUD, 1):
            self.fail("it was mounted")

    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen([sys.executable, "-Bu", *arguments, self.folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                     start_new_session=True))
        self.assertTrue(announces_start(process) and self.folder.is_mount())
        return process

    def test_killing_the_callers_process_group_unmounts(self):
        caller = self.start("-c", """if True:
            import pathlib, sys
            from volume import limits, mount
            with mount.mounted(pathlib.Path(sys.argv[1]), limits.CLOUD, 1):
                print("mounted")
                input()""")
        os.killpg(caller.pid, signal.SIGKILL)
        eventually(lambda: not self.folder.is_mount(), "the unmount")

    def test_ctrl_c_ends_the_command_and_unmounts(self):
        command = self.start("-m", "volume", "--volume", "16000,500,0.7", "--volume-gib", "1")
        os.killpg(command.pid, signal.SIGINT)
        self.assertEqual((command.wait(PATIENCE_SECONDS), self.folder.is_mount()), (0, False))


if __name__ == "__main__":
    if reason := missing_requirement():
        print(f"not run: {reason}")
        sys.exit(77)
    unittest.main()
