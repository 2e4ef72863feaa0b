"""Runs jobs concurrently. Most scripts wait more than they compute, so another job starts whenever the processors have idle time."""

import contextlib
import math
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable, Sequence

from builds import ROOT
from harness.compile_jobs import compile_jobs
from jobs import Job, outcomes_of
from outcomes import Outcome, say, total

LOGS = ROOT / "build/logs"
CORES = len(os.sched_getaffinity(0))
COMPILERS_MAX = compile_jobs()
JOBS_MIN = CORES + 1
JOBS_MAX = int(os.environ.get("BRAID_TEST_JOBS") or 4 * CORES)  # bounds the slowdown when all waiting jobs wake up together
IDLE_CORES_MIN = 0.25
SAMPLE_SECONDS = 0.5
POLL_SECONDS = 0.05
PROGRESS_SECONDS = 60
CLEANUP_SECONDS = 20  # between SIGINT and SIGKILL, for a test to stop its servers and unmount its disks


def next_job(waiting: Sequence[Job], running: Sequence[Job], has_idle_time: bool) -> Job | None:
    """The job to start now. None overtakes a job that waits to run alone."""
    if any(job.alone for job in running) or len(running) >= JOBS_MAX or (len(running) >= JOBS_MIN and not has_idle_time):
        return None
    unfinished = {job.name for job in (*waiting, *running)}
    may_compile = sum(job.compiles for job in running) < COMPILERS_MAX
    first = next((job for job in waiting if unfinished.isdisjoint(job.after) and (may_compile or not job.compiles)), None)
    assert first or running or not waiting, f"these jobs wait for each other: {unfinished}"
    return None if first and first.alone and running else first


class IdleTime:
    def __init__(self) -> None:
        self.restart()

    def restart(self) -> None:
        own = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines()]
        self.idle_seconds = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in own) / os.sysconf("SC_CLK_TCK")
        self.since = time.monotonic()

    def is_available(self) -> bool:
        """Whether a sample has just ended in which the processors were partly idle."""
        elapsed, before = time.monotonic() - self.since, self.idle_seconds
        if elapsed < SAMPLE_SECONDS:
            return False
        self.restart()
        return self.idle_seconds - before >= IDLE_CORES_MIN * elapsed


class Process:
    """A running job, in its own process group."""

    def __init__(self, job: Job) -> None:
        self.job, self.begin, self.cpu_seconds = job, time.monotonic(), 0.0
        self.interrupted_at: float | None = None
        self.log = LOGS / (re.sub(r"[^\w.]+", "_", job.name) + ".log")
        with self.log.open("wb") as log:
            # `env` turns a missing program or folder into a failure of this job.
            self.child = subprocess.Popen(["env", "-C", job.folder, *job.command], env={**os.environ, **job.environment}, stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, process_group=0)

    def send(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.child.pid, number)

    def interrupt(self) -> None:
        if self.interrupted_at is None:
            self.interrupted_at = time.monotonic()
            self.send(signal.SIGINT)
        elif time.monotonic() - self.interrupted_at > CLEANUP_SECONDS:
            self.send(signal.SIGKILL)

    def has_ended(self) -> bool:
        if self.child.returncode is None:
            pid, status, usage = os.wait4(self.child.pid, os.WNOHANG)
            if pid:
                self.child.returncode, self.cpu_seconds = os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
                self.send(signal.SIGKILL)  # for children that it left behind
            elif time.monotonic() - self.begin > self.job.timeout_seconds:
                self.interrupt()
        return self.child.returncode is not None

    def report(self, progress: str) -> list[Outcome]:
        seconds, status = time.monotonic() - self.begin, self.child.returncode if self.interrupted_at is None else None
        outcomes = outcomes_of(self.job, status, self.log.read_text(errors="replace"), seconds)
        counts = total("", outcomes)
        verdict = "FAILED" if counts.failed else "passed" if counts.passed else "skipped"
        say(f"{progress} {verdict:7} {seconds:6.1f} s, {self.cpu_seconds:6.1f} s of CPU  {self.job.name}" + (f": see {self.log}" if counts.failed else ""))
        return outcomes


def stop(processes: Sequence[Process]) -> None:
    while left := [each for each in processes if not each.has_ended()]:
        for process in left:
            process.interrupt()
        time.sleep(POLL_SECONDS)


def run_jobs(jobs: Sequence[Job], on_end: Callable[[Job, list[Outcome]], None], deadline: float = math.inf) -> None:
    """Starts the jobs in order, except those that are not expected to end by the deadline, which is a time.monotonic()."""
    LOGS.mkdir(parents=True, exist_ok=True)
    waiting, idle, ended, reported_at = list(jobs), IdleTime(), 0, time.monotonic()
    running: list[Process] = []
    try:
        while waiting or running:
            for process in [each for each in running if each.has_ended()]:
                running.remove(process)
                ended, reported_at = ended + 1, time.monotonic()
                on_end(process.job, process.report(f"[{ended}/{len(jobs)}]"))
            waiting = [job for job in waiting if time.monotonic() + job.expected_seconds < deadline]
            if job := next_job(waiting, [each.job for each in running], idle.is_available()):
                waiting.remove(job)
                running.append(Process(job))
                idle.restart()
            if time.monotonic() - reported_at > PROGRESS_SECONDS:
                reported_at = time.monotonic()
                say("running: " + "; ".join(f"{each.job.name} ({reported_at - each.begin:.0f} s)" for each in running))
            time.sleep(POLL_SECONDS)
    finally:
        stop(running)


def interruptible(main: Callable[[], int]) -> int:
    """Calls `main`. Jobs do not get the terminal's signals, so each signal that ends the run must unwind run_jobs()."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # Under nohup the run goes on. A handler, unlike SIG_IGN, is not inherited by the tests.
    signal.signal(signal.SIGHUP, (lambda *_: None) if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else signal.default_int_handler)
    try:
        return main()
    except KeyboardInterrupt:
        say("interrupted; the passes so far are kept")
        return 128 + signal.SIGINT
