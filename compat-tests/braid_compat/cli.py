"""The command: it runs scenarios, lists them, compares results or cleans up."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import sys
import threading
from typing import Any

from braid_compat import reports
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import Unanswered, address_text
from braid_compat.client.discovery import discover
from braid_compat.client.security import BadSettings, Security, load_security
from braid_compat.options import COMMAND, parse
from braid_compat.reports.comparison import Comparison
from braid_compat.reports.saved import BadResult
from braid_compat.reports.wording import printable, verdict_text
from braid_compat.results import CORE, NOT_RUN, STRICT, Result, Run
from braid_compat.runner import Runner, leftovers
from braid_compat.selection import NoMatch, Selection, select
from braid_compat.strict.comparing import ExpectedDifferences
from braid_compat.temporary_broker import NoProgram, temporary_braid

EXIT_FAILURE, EXIT_USAGE, EXIT_DIFFERENCES = 1, 2, 10
SIGNALS = [getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGHUP") if hasattr(signal, name)]
PATTERN_WARNING = ("warning: consumers that subscribe to a pattern, and mirrors, will receive the test topics if it matches their names; "
                   "--prefix TEXT starts the names with text that your patterns exclude")
STRICT_NOTE = ("note: --only has matched strict scenarios, which send requests that no client library would; "
               "add --level features to choose from the core and the features instead")


class BadUsage(Exception):
    pass


def say(text: str, end: str = "\n") -> None:
    """It writes without a buffer, as a signal handler must. A closed terminal must not prevent the cleanup."""
    with contextlib.suppress(OSError):
        os.write(2, (("\r\033[K" if os.isatty(2) else "") + f"{COMMAND}: " + printable(text, keep="\n") + end).encode())


def show(text: str) -> None:
    """A reader that stops early, such as `head -1`, does not change the exit code."""
    unwritten = f"{text}\n".encode(sys.stdout.encoding, "backslashreplace")
    with contextlib.suppress(BrokenPipeError):
        while unwritten:
            unwritten = unwritten[os.write(1, unwritten):]


class Interrupts:
    """The first signal sets `stop`, so that the run ends after its cleanup. A second Ctrl-C ends it at once."""

    def __init__(self) -> None:
        self.stop, self.number, self.prefix = threading.Event(), 0, ""
        for number in SIGNALS:
            if signal.getsignal(number) != signal.SIG_IGN or number.name != "SIGHUP":  # nohup ignores it
                signal.signal(number, self._handle)

    def _handle(self, number: int, _: Any) -> None:
        if not self.prefix:  # nothing has been created on a cluster that outlives the run
            self.stop.set()
            raise SystemExit(128 + number)
        if self.number and number == signal.SIGINT:
            say(f"the cleanup is incomplete; to finish it, add --clean-up {self.prefix} to the command")
            os._exit(128 + number)
        self.number = number
        self.stop.set()
        say("interrupted; removing what the run has created (Ctrl-C skips that)")


def exit_code(run: Run) -> int:
    """A failed core or feature is a verdict on the broker even if the run had other trouble, unless the broker was lost."""
    if not run.is_lost and any(each.fails and (each.level != STRICT or not run.problem) for each in run.results):
        return EXIT_DIFFERENCES
    return EXIT_FAILURE if run.problem or any(each.verdict == NOT_RUN for each in run.of_level(CORE)) else 0


def known_differences(path: pathlib.Path | None) -> ExpectedDifferences:
    try:
        return ExpectedDifferences(path)
    except OSError as error:
        raise BadUsage(f"--known-differences: cannot read {path}: {error.strerror}") from None
    except ValueError as error:
        raise BadUsage(f"--known-differences: {error}") from None


def make_folder(path: pathlib.Path) -> None:
    """It is checked before the run, whose results would otherwise be lost."""
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise OSError(f"--out: cannot create the folder {path}: {error.strerror}") from None
    if not os.access(path, os.W_OK):
        raise OSError(f"--out: cannot write to {path}")


def connect(options: argparse.Namespace, stack: contextlib.ExitStack) -> ClusterInfo:
    if not options.bootstrap_server:
        return discover([stack.enter_context(temporary_braid(options.program))], Security(), options.timeout, is_temporary=True, user_prefix=options.prefix)
    try:
        security = load_security(options.command_config)
    except BadSettings as error:
        raise BadUsage(f"--command-config: {error}") from None
    return discover(options.bootstrap_server, security, options.timeout, options.disposable_cluster, user_prefix=options.prefix)


def selection_of(options: argparse.Namespace) -> Selection:
    return select(options.level, options.only or [], is_disposable=options.disposable_cluster or not options.bootstrap_server or options.list,
                  has_known_differences=bool(options.known_differences), fails_on_strict=options.fail_on_strict)


def list_scenarios(options: argparse.Namespace) -> int:
    chosen = selection_of(options).scenarios
    rows = [{"feature": each.feature, "scenario": each.name, "cluster_wide": each.is_cluster_wide, "level": each.level} for each in chosen]
    lines = ("\t".join((each.feature, each.name, "cluster-wide" * each.is_cluster_wide, each.level)) for each in chosen)
    show(json.dumps(rows) if options.format == "json" else "\n".join(lines))
    return 0


def compare(options: argparse.Namespace) -> int:
    try:
        comparison = Comparison(options.compare)
    except BadResult as error:
        raise BadUsage(f"--compare: {error}") from None
    make_folder(options.out)
    (options.out / "comparison.html").write_text(comparison.as_html(), encoding="utf-8")
    for warning in comparison.warnings():
        say(f"warning: {printable(warning)}")
    say(f"the page is {options.out / 'comparison.html'}")
    show(json.dumps(comparison.as_json()) if options.format == "json" else comparison.as_text())
    return 0


def clean_up(options: argparse.Namespace, stack: contextlib.ExitStack) -> int:
    problem = leftovers(connect(options, stack), options.clean_up)
    say(problem or f"nothing is left whose name begins with {options.clean_up}")
    return EXIT_FAILURE if problem else 0


def run_scenarios(options: argparse.Namespace, interrupts: Interrupts, stack: contextlib.ExitStack) -> int:
    selection, known = selection_of(options), known_differences(options.known_differences)
    chosen, cluster = selection.scenarios, connect(options, stack)
    make_folder(options.out)
    target = "Braid" if cluster.is_temporary else address_text(options.bootstrap_server[0])
    say(f"testing {target} (brokers: {len(cluster.brokers)}, scenarios: {len(chosen)}); all names begin with {cluster.prefix}")
    if not cluster.is_temporary:
        interrupts.prefix = cluster.prefix
        say(PATTERN_WARNING)
    if options.only and not (options.level or options.known_differences or options.fail_on_strict) and any(each.level == STRICT for each in chosen):
        say(STRICT_NOTE)
    finished = iter(range(1, len(chosen) + 1))

    def show_progress(result: Result) -> None:
        line = f"[{next(finished)}/{len(chosen)}] {result.level}, {verdict_text(result)}: {result.scenario}"
        say(line[:64], end="") if os.isatty(2) else say(line)

    run = Runner(cluster, known, interrupts.stop, selection.fails_on_strict).run(target, chosen, options.jobs, show_progress)
    run = dataclasses.replace(run, label=options.label or target, is_selection=bool(options.only))
    reports.write(run, options.out)
    say(f"the report is {options.out / 'report.html'}")
    show(json.dumps(reports.as_json(run)) if options.format == "json" else reports.as_text(run))
    return 128 + interrupts.number if interrupts.number else exit_code(run)


def main(arguments: list[str] | None = None) -> int:
    options, interrupts = parse(arguments), Interrupts()
    try:
        if options.list or options.compare:
            return list_scenarios(options) if options.list else compare(options)
        with contextlib.ExitStack() as stack:
            return clean_up(options, stack) if options.clean_up else run_scenarios(options, interrupts, stack)
    except (BadUsage, NoMatch, NoProgram) as error:
        say(str(error))
        return EXIT_USAGE
    except (OSError, Unanswered) as error:
        say(str(error))
        return EXIT_FAILURE
