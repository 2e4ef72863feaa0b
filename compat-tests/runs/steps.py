"""Steps that are counted, and what is said of them in the end: for `./dev test`, `./dev fuzz` and `./dev full`, in the project's root."""

import dataclasses
import os
import pathlib
import re
import subprocess
import sys
import time

import tally

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOGS = ROOT / "build/logs"
JOBS = str(os.cpu_count())
TEST_JOBS = str(int(JOBS) + 1)  # process tests spend much of their time waiting
NOT_RUN = 77  # the exit code of what can't run on this machine
HUGE_PAGES = "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864"  # for the heap: they make the compiler faster
NOT_BUILT = "it does not build"


@dataclasses.dataclass
class Outcome:
    """What became of one step, which may have been many tests."""

    name: str
    passed: int
    failed: int
    skipped: int
    seconds: int
    detail: str  # one line
    tail: list = dataclasses.field(default_factory=list)  # the last lines of what failed

    def whole(self):
        return self.failed == 0 and self.skipped == 0


def say(text):
    print(f"dev: {text}", file=sys.stderr, flush=True)


def run(*words, folder=ROOT, log=None, **environment):
    """The exit code. What it writes goes to standard error, or into `log` first."""
    with open(log, "wb") if log else os.fdopen(os.dup(sys.stderr.fileno()), "wb") as out:
        status = subprocess.run(words, cwd=folder, stdout=out, stderr=subprocess.STDOUT, env={**os.environ, **environment}, check=False).returncode
    if log:
        sys.stderr.write(log.read_text(errors="replace"))
        sys.stderr.flush()
    return status


def last_line(text):
    return (text.rstrip().splitlines() or [""])[-1]


def step(name, *words, summary=last_line, folder=ROOT, **environment):
    """One command that counts as one test. `summary` makes the detail of all that it wrote."""
    LOGS.mkdir(parents=True, exist_ok=True)
    log = LOGS / (re.sub(r"[^A-Za-z0-9]", "_", name) + ".log")
    say(name)
    begin = time.monotonic()
    status = run(*words, folder=folder, log=log, **environment)
    seconds = round(time.monotonic() - begin)
    text = log.read_text(errors="replace")
    if status == NOT_RUN:
        say(f"{name}: not run")
        return Outcome(name, 0, 0, 1, seconds, "not run: " + summary(text))
    if status == 0:
        return Outcome(name, 1, 0, 0, seconds, summary(text))
    return Outcome(name, 0, 1, 0, seconds, f"exit {status}: {summary(text)}", [f"--- {name}", *tally.last_lines(text)])


def build(preset, target, *definitions):
    """False: it does not build, and standard error says why."""
    say(f"building {preset}")
    return (run("cmake", "--preset", preset, "--log-level=WARNING", *definitions) == 0 and
            run("cmake", "--build", f"build/{preset}", "-j", JOBS, "--target", target, GLIBC_TUNABLES=HUGE_PAGES) == 0)


def tests_of(preset, *selection, **environment):
    """Every ctest test of a preset, or those that ctest's options select, each counted for itself."""
    name, begin = f"tests of the {preset} build", time.monotonic()
    report = ROOT / "build" / preset / "ctest.xml"
    report.unlink(missing_ok=True)
    if not build(preset, "all", "-DBRAID_TESTS=ON"):
        return Outcome(name, 0, 1, 0, round(time.monotonic() - begin), NOT_BUILT)
    say(f"running the tests of build/{preset}")
    run("ctest", "--test-dir", f"build/{preset}", "-j", TEST_JOBS, "--output-on-failure", "--test-output-truncation", "head",
        "--output-junit", str(report), *selection, **environment)
    seconds = round(time.monotonic() - begin)
    text = report.read_text(encoding="utf-8") if report.exists() else "<none/>"
    passed, failed, skipped, names = tally.tally(text)
    if passed + failed == 0:
        return Outcome(name, 0, 1, 0, seconds, "ctest ran no test")
    detail = " ".join(names[:tally.NAMES_MAX]) or ("none failed" if skipped else "all ran")
    return Outcome(name, passed, failed, skipped, seconds, detail, tally.tails(text))


def close(outcomes):
    """Says what failed, then counts: the end of a log is all that some readers get. The exit code."""
    for outcome in outcomes:
        say(f"{outcome.seconds:5} s  {outcome.name}")
    failures = [outcome for outcome in outcomes if outcome.failed]
    if failures:
        say("\n".join(["the last lines of what failed:", *[line for outcome in failures for line in outcome.tail]]))
    for outcome in failures:
        say(f"FAILED: {outcome.name}: {outcome.detail}")
    passed, failed, skipped = (sum(getattr(outcome, kind) for outcome in outcomes) for kind in ("passed", "failed", "skipped"))
    print(f"{passed} passed, {failed} failed, {skipped} skipped", flush=True)
    return 1 if failed else 0
