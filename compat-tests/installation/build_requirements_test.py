"""What ./dev makes of the machine that it runs on: the number of compilers, and systems that cannot build Braid."""

import contextlib
import io
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from harness import compile_jobs
from harness.compile_jobs import GIB

ROOT = pathlib.Path(__file__).resolve().parents[2]
V2, V1 = "0::/a/b\n", "4:memory:/a/b\n2:cpu,cpuacct:/a/b\n1:name=systemd:/\n"


class CompileJobs(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, BRAID_BUILD_JOBS=""))
        self.enterContext(mock.patch("os.sched_getaffinity", return_value=set(range(10))))

    def system(self, available_gib, membership="", cgroup_files=()):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        files = {"proc/meminfo": f"MemTotal: 999999999 kB\nMemFree: 1 kB\nMemAvailable:   {int(available_gib * 2**20)} kB\n", "proc/self/cgroup": membership,
                 **{f"sys/fs/cgroup/{name}": text for name, text in dict(cgroup_files).items()}}
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(f"{text}")
        return root

    def test_memory_and_cpus_both_limit_the_jobs(self):
        for available_gib, jobs in ((64, 10), (7.3, 2), (0.5, 1)):
            self.assertEqual(compile_jobs.compile_jobs(self.system(available_gib)), jobs)

    def test_the_limits_of_cgroups_count(self):
        for name, membership, files, jobs in (
                ("no limit", V2, {"a/b/memory.max": "max\n", "a/b/cpu.max": "max 100000\n"}, 10),
                ("own limit", V2, {"a/b/memory.max": 10 * GIB}, 4),
                ("an ancestor's limit", V2, {"a/memory.max": 5 * GIB, "a/b/memory.max": 10 * GIB}, 2),
                ("a container that sees only its own cgroup", V2, {"memory.max": 8 * GIB}, 3),
                ("throttling", V2, {"a/b/memory.high": 5 * GIB}, 2),
                ("memory in use, without the page cache", V2, {"memory.max": 10 * GIB, "memory.stat": f"anon {GIB}\nfile {6 * GIB}\nshmem {2 * GIB}\n"}, 2),
                ("over the limit", V2, {"memory.high": GIB, "memory.stat": f"anon {2 * GIB}\n"}, 1),
                ("CPU quota", V2, {"a/cpu.max": "250000 100000\n"}, 3),
                ("v1 without a limit", V1, {"memory/memory.limit_in_bytes": 2**63 - 4096, "cpu,cpuacct/cpu.cfs_quota_us": -1,
                                            "cpu,cpuacct/cpu.cfs_period_us": 100000}, 10),
                ("v1 limit", V1, {"memory/a/memory.limit_in_bytes": 10 * GIB, "memory/a/memory.stat": f"total_rss {GIB}\ntotal_cache {7 * GIB}\n"}, 3),
                ("v1 hidden ancestor", V1, {"memory/memory.stat": f"hierarchical_memory_limit {5 * GIB}\n"}, 2),
                ("v1 quota", V1, {"cpu,cpuacct/cpu.cfs_quota_us": 200000, "cpu,cpuacct/cpu.cfs_period_us": 100000}, 2)):
            with self.subTest(name):
                self.assertEqual(compile_jobs.compile_jobs(self.system(64, membership, files)), jobs)

    def test_too_little_memory_gets_a_warning(self):
        for available_gib, warning in ((1.5, "warning: 1.5 GiB"), (3, "")):
            with contextlib.redirect_stdout(io.StringIO()) as printed, contextlib.redirect_stderr(io.StringIO()) as errors:
                compile_jobs.main(self.system(available_gib))
            self.assertEqual((printed.getvalue(), errors.getvalue().partition(" of memory")[0]), ("1\n", warning))


class Dev(unittest.TestCase):
    def dev(self, command, programs=(), **variables):
        """Runs a copy of ./dev, with scripts in place of the programs that install and build. None removes one. Also returns what they were asked."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        shutil.copy(ROOT / "dev", folder)
        (folder / "compat-tests").symlink_to(ROOT / "compat-tests")
        (folder / "calls").touch()
        scripts = {"dpkg-query": "", "apt-cache": "", "id": "echo 0", "uname": "echo Linux", "apt-get": 'echo "apt-get $1" >>calls',
                   "g++": "echo 'g++ (GCC) 16.2.0'", "python3": f'exec {sys.executable} "$@"',
                   "cmake": 'if [ "$1" = --version ]; then echo "cmake version 4.4.4"; else echo "cmake $*" >>calls; fi', **dict(programs)}
        for name, body in scripts.items():
            if body is not None:
                (folder / name).write_text(f"#!/bin/sh\n{body}\n")
                (folder / name).chmod(0o755)
        for name in ("bash", "cat", "dirname", "env", "flock", "head", "mkdir", "rm", "sed", "sort"):
            (folder / name).symlink_to(shutil.which(name, path=os.defpath))
        ended = subprocess.run([folder / "dev", *command.split()], capture_output=True, text=True, check=False, env={"PATH": str(folder), **variables})
        return ended, (folder / "calls").read_text()

    def test_the_variable_sets_the_jobs(self):
        self.assertEqual(self.dev("jobs", BRAID_BUILD_JOBS="37")[0].stdout, "37\n")
        self.assertIn("cmake --build build/release -j 37 ", self.dev("build", BRAID_BUILD_JOBS="37")[1])
        for value in ("0", "many"):
            ended, calls = self.dev("build", BRAID_BUILD_JOBS=value)
            self.assertEqual((ended.returncode, "--build" in calls), (1, False))
            self.assertIn(f"BRAID_BUILD_JOBS must be a number from 1 to 9999, not '{value}'", ended.stderr)

    def test_an_old_toolchain_stops_every_build_before_anything_is_installed(self):
        old_cmake = {"cmake": "echo 'cmake version 3.25.1'"}
        for command, programs, message in (
                *((command, old_cmake, "cmake 4.4 or later, and this system has 3.25.") for command in ("serve", "package", "test", "full", "cluster")),
                ("build", {"cmake": None}, "cmake 4.4 or later, and this system has none."),
                ("build", {"g++": "echo 'g++ (Debian 12.2.0-14+deb12u1) 12.2.0'"}, "g++ 16 or later, and this system has 12.2."),
                ("build", {"python3": "echo Python 3.9.2"}, "python3 3.14 or later, and this system has 3.9."),
                ("test", {"javac": "echo javac 17.0.17"}, "javac 25 or later, and this system has 17.0."),
                ("test", {"go": "echo go version go1.19.8 linux/amd64"}, "go 1.27 or later, and this system has 1.19."),
                ("test", {"cargo": "echo 'cargo 1.96.0 (30a34c682 2026-05-25)'"}, "cargo 1.100 or later, and this system has 1.96.")):
            with self.subTest(command=command, programs=programs):
                ended, calls = self.dev(command, programs)
                self.assertEqual((ended.returncode, calls), (1, ""))
                self.assertIn(message, ended.stderr)

    def test_a_failed_fetch_of_the_toolchain_stops_the_build(self):
        ended, calls = self.dev("build", {"cmake": None, "micromamba": 'echo "micromamba $*" >>calls; exit 3'})
        self.assertEqual(ended.returncode, 3)
        self.assertRegex(calls, r"micromamba create .* gxx_impl_linux-\w+=16\n\Z")

    def test_failures_installs_the_network_tools(self):
        _, calls = self.dev("failures", {"apt-get": 'echo "apt-get $*" >>calls; test "$1" != install'})
        self.assertRegex(calls, r"apt-get install .* iproute2 iptables\n")

    def test_later_versions_pass(self):
        for compiler in ("g++ (GCC) 17.1.1 20270425 (Red Hat 17.1.1-1)", "x86_64-conda-linux-gnu-g++ (conda-forge gcc 16.2.0-7) 16.2.0"):
            ended, calls = self.dev("deps build", {"cmake": "echo 'cmake version 4.10.0'", "g++": f"echo '{compiler}'", "micromamba": "echo fetched >>calls"})
            self.assertEqual((ended.returncode, "fetched" in calls), (0, False), ended.stderr)

    def test_macos_and_windows_get_advice(self):
        for system in ("Darwin", "MINGW64_NT-10.0"):
            ended, calls = self.dev("serve", {"uname": f"echo {system}", "dpkg-query": None})
            self.assertEqual((ended.returncode, calls), (1, ""))
            self.assertIn("installation.md#macos-and-windows", ended.stderr)
        self.assertEqual(self.dev("help", {"uname": "echo Darwin"})[0].returncode, 0)


if __name__ == "__main__":
    unittest.main()
