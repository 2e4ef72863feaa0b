"""The options and messages of the commands that use a volume. Nothing is mounted, so these tests run on every machine."""

import argparse
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

from bench import simulation
from bench.results import Table
from harness.broker import PATIENCE_SECONDS, PROGRAM, run
from volume import mount
from volume.limits import CLOUD, Model, parse_model


def python(line, *prefix):
    return subprocess.run([*prefix, sys.executable, "-B", *line.split()], cwd=pathlib.Path(__file__).parents[1], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)


class Usage(unittest.TestCase):
    def test_a_model_is_a_name_or_three_numbers(self):
        self.assertEqual(str(parse_model("cloud")), "3,000 IOPS, 125 MiB/s, 0.7 ms")
        self.assertEqual(parse_model("16000,500,0.5"), Model(16000, 500, 0.5))
        for text in ("", "hdd", "3000,125", "0,125,1", "3000,0,1", "3000,125,nan", "3000,125,-1"):
            with self.subTest(text), self.assertRaises(argparse.ArgumentTypeError):
                parse_model(text)

    def test_options_that_would_bypass_the_volume_are_refused(self):
        for line in ("comparison/run.py --data=x", "comparison/run.py --simulate-disk cloud", "-m bench cluster events idle"):
            with self.subTest(line):
                done = python(f"{line} --volume cloud")
                self.assertEqual(done.returncode, 2)
                self.assertIn("error: --volume ", done.stderr)

    def test_every_command_says_that_it_needs_root(self):
        unprivileged = ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"] if mount.may_mount() else []
        for line in ("comparison/run.py --volume cloud", "-m bench cluster events --volume cloud", "-m bench simulation", "-m volume ."):
            with self.subTest(line):
                done = python(line, *unprivileged)
                self.assertEqual(done.returncode, 1)
                self.assertRegex(done.stderr, r"\A.*a volume needs root.*\n\Z")

    def test_a_missing_device_or_program_is_named(self):
        absent = "/dev/null/absent"
        complete = {"may_mount": lambda: True, "DEVICES": {}, "PACKAGES": {}, "FILE_SYSTEMS": {"ext4": {}}, "SERVER": pathlib.Path(PROGRAM)}
        for change, expected in (({}, "^$"), ({"DEVICES": {absent: "FUSE"}}, "needs FUSE: cannot open"), ({"PACKAGES": {absent: "x"}}, "apt-get install x"),
                                 ({"SERVER": pathlib.Path(absent)}, "libfuse3-dev")):
            with self.subTest(expected), mock.patch.multiple(mount, **complete | change):
                self.assertRegex(mount.missing_requirement(), expected)

    def test_a_missing_mkfs_is_named(self):
        with mock.patch.multiple(mount, may_mount=lambda: True, DEVICES={}, PACKAGES={}), mock.patch("shutil.which", return_value=None):
            self.assertIn("apt-get install xfsprogs", mount.missing_requirement("xfs"))

    def test_the_product_does_not_link_fuse(self):
        self.assertNotIn("libfuse", subprocess.run(["ldd", PROGRAM], capture_output=True, text=True, check=True).stdout)

    def test_the_simulation_has_the_limits_of_the_volume(self):
        self.assertRegex(run("compare", "--help").stdout, rf"cloud: .* {CLOUD.iops} IOPS .* {CLOUD.mib_per_second} MiB/s")

    def test_the_check_of_the_simulation_allows_a_factor_of_two_in_each_direction(self):
        table = Table("", "volume", {str(value): {"simulation": [value], "volume": [10]} for value in (4, 5, 20, 21)})
        self.assertEqual(simulation.disagreements(table), ["4 (0.40)", "21 (2.10)"])


if __name__ == "__main__":
    unittest.main()
