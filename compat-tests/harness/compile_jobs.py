"""How many compilers may run at once: one per CPU, as far as the available memory allows. `./dev jobs` prints the number."""

import math
import os
import pathlib
import re
import shutil
import sys
from collections.abc import Iterator

VARIABLE = "BRAID_BUILD_JOBS"
GIB = 1 << 30
JOB_BYTES = 2.5 * GIB  # g++ 12 needs 2.4 GiB for the largest unit of the release build
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864"}  # they make the compiler faster
SYSTEM = pathlib.Path("/")


def read(path: pathlib.Path) -> str:
    """Which files exist depends on the version of cgroups, and on the controllers that are enabled."""
    try:
        return path.read_text()
    except (FileNotFoundError, NotADirectoryError, PermissionError):
        return ""


def limits(*paths: pathlib.Path) -> list[int]:
    """The numbers in these files. "max" and -1, which mean no limit, are left out."""
    return [int(word) for path in paths for word in read(path).split() if word.isdigit()]


def statistics(path: pathlib.Path) -> dict[str, int]:
    return {name: int(value) for name, value in re.findall(r"(?m)^(\w+):? +(\d+)", read(path))}


def cgroups(system: pathlib.Path) -> Iterator[pathlib.Path]:
    """This process's cgroups and their ancestors. In a container, the mount point itself may be its cgroup, whatever the path on the host is."""
    for line in read(system / "proc/self/cgroup").splitlines():
        _, controllers, group = line.split(":", 2)
        path = pathlib.PurePath(group.lstrip("/"))
        yield from (system / "sys/fs/cgroup" / controllers / each for each in (path, *path.parents))


def available_bytes(system: pathlib.Path) -> float:
    """The page cache counts as available, because the kernel reclaims it."""
    available = statistics(system / "proc/meminfo").get("MemAvailable", math.inf) * 1024
    for group in cgroups(system):
        usage = statistics(group / "memory.stat")
        used = sum(usage.get(name, 0) for name in (("total_rss", "total_shmem") if "total_rss" in usage else ("anon", "shmem")))
        # In version 1, hierarchical_memory_limit also covers the ancestors that a container cannot see.
        for limit in (*limits(group / "memory.max", group / "memory.high", group / "memory.limit_in_bytes"), usage.get("hierarchical_memory_limit", math.inf)):
            available = min(available, limit - used)
    return max(available, 0)


def cpu_count(system: pathlib.Path) -> int:
    count = len(os.sched_getaffinity(0))
    for group in cgroups(system):
        match limits(group / "cpu.max", group / "cpu.cfs_quota_us", group / "cpu.cfs_period_us"):
            case [quota, period]:
                count = min(count, math.ceil(quota / period))
    return count


def compile_jobs(system: pathlib.Path = SYSTEM) -> int:
    """Exits with a message if the variable is invalid."""
    if given := os.environ.get(VARIABLE):
        if not re.fullmatch(r"[1-9]\d{0,3}", given):
            sys.exit(f"{VARIABLE} must be a number from 1 to 9999, not {given!r}")
        return int(given)
    return max(1, int(min(cpu_count(system), available_bytes(system) / JOB_BYTES)))


def environment() -> dict[str, str]:
    """The same limit for scripts, Cargo and Go. Other projects' code loads the system's libstdc++, so it cannot use the GCC that ./dev fetched."""
    compiler = {"CXX": "/usr/bin/g++"} if "/braid/toolchain/" in (shutil.which("g++") or "") else {}
    return dict.fromkeys((VARIABLE, "CARGO_BUILD_JOBS", "GOMAXPROCS"), str(compile_jobs())) | compiler


def main(system: pathlib.Path = SYSTEM) -> None:
    jobs, available = compile_jobs(system), available_bytes(system)
    if available < jobs * JOB_BYTES:
        print(f"warning: {available / GIB:.1f} GiB of memory are available for {jobs} compiler(s), and each can need {JOB_BYTES / GIB:g} GiB", file=sys.stderr)
    print(jobs)


if __name__ == "__main__":
    main()
