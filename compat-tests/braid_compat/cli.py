"""Tests whether a broker does what Kafka's clients need, and compares its responses with those of Apache Kafka."""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import pathlib
import signal
import sys
import threading
from typing import Any

from braid_compat import reports
from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import Address, Unanswered
from braid_compat.client.discovery import discover
from braid_compat.client.guard import RUN_PREFIX
from braid_compat.client.security import BadSettings, Security, load_security
from braid_compat.limits import JOBS, TIMEOUT_SECONDS
from braid_compat.results import CORE, LEVELS, NOT_RUN, Result
from braid_compat.runner import Runner, leftovers
from braid_compat.selection import NoMatch, Selection, select
from braid_compat.strict.comparing import ExpectedDifferences
from braid_compat.temporary_broker import temporary_braid

EXIT_FAILURE, EXIT_USAGE, EXIT_DIFFERENCES = 1, 2, 10
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class BadUsage(Exception):
    pass


def say(text: str, end: str = "\n") -> None:
    """It writes without a buffer, as a signal handler must. A closed terminal must not prevent the cleanup."""
    with contextlib.suppress(OSError):
        os.write(2, (("\r\033[K" if os.isatty(2) else "") + f"braid compat: {reports.printable(text)}{end}").encode())


class Interrupts:
    """The first signal sets `stop`, so that the run ends after its cleanup. A second Ctrl-C ends it at once."""

    def __init__(self) -> None:
        self.stop, self.number, self.prefix = threading.Event(), 0, ""
        for number in SIGNALS:
            if signal.getsignal(number) != signal.SIG_IGN or number != signal.SIGHUP:  # nohup ignores it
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


def address(text: str) -> Address:
    host, _, port = text.rpartition(":")
    return host.strip("[]"), int(port)


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="braid compat", description=__doc__)
    parser.add_argument("--program", default="braid")
    parser.add_argument("--bootstrap-server", type=address, action="append")
    parser.add_argument("--command-config", default=os.environ.get("BRAID_COMMAND_CONFIG", ""))
    parser.add_argument("--only", action="append")
    parser.add_argument("--level", choices=LEVELS)
    parser.add_argument("--fail-on-strict", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--disposable-cluster", action="store_true")
    parser.add_argument("--known-differences", type=pathlib.Path)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("braid-compat"))
    parser.add_argument("--jobs", type=int, default=JOBS)
    parser.add_argument("--timeout", type=float, default=TIMEOUT_SECONDS)
    parser.add_argument("--format", choices=("text", "json"), default="text")
    parser.add_argument("--clean-up")
    return parser.parse_args(arguments)


def known_differences(path: pathlib.Path) -> ExpectedDifferences:
    try:
        return ExpectedDifferences(path)
    except (OSError, ValueError) as error:
        raise BadUsage(f"--known-differences: {error}") from None


def connect(options: argparse.Namespace, stack: contextlib.ExitStack) -> ClusterInfo:
    if not options.bootstrap_server:
        return discover([stack.enter_context(temporary_braid(options.program))], Security(), options.timeout, is_temporary=True)
    try:
        security = load_security(options.command_config)
    except BadSettings as error:
        raise BadUsage(f"--command-config: {error}") from None
    return discover(options.bootstrap_server, security, options.timeout, options.disposable_cluster)


def clean_up(options: argparse.Namespace, stack: contextlib.ExitStack) -> int:
    if not RUN_PREFIX.fullmatch(options.clean_up):
        raise BadUsage("--clean-up needs the prefix of one run, such as braid-compat-0123abcd-")
    problem = leftovers(connect(options, stack), options.clean_up)
    say(problem or f"nothing is left of {options.clean_up}")
    return EXIT_FAILURE if problem else 0


def run(options: argparse.Namespace, selection: Selection, interrupts: Interrupts, stack: contextlib.ExitStack) -> int:
    known, chosen = known_differences(options.known_differences) if options.known_differences else ExpectedDifferences(), selection.scenarios
    cluster = connect(options, stack)
    options.out.mkdir(parents=True, exist_ok=True)
    target = "Braid" if cluster.is_temporary else "{}:{}".format(*options.bootstrap_server[0])
    if not cluster.is_temporary:
        interrupts.prefix = cluster.prefix
    say(f"testing {target} (brokers: {len(cluster.brokers)}, scenarios: {len(chosen)}); all names begin with {cluster.prefix}")
    finished = iter(range(1, len(chosen) + 1))

    def show_progress(result: Result) -> None:
        line = f"[{next(finished)}/{len(chosen)}] {reports.verdict_text(result)}: {result.scenario}"
        say(line[:64], end="") if os.isatty(2) else say(line)

    runner = Runner(cluster, known, interrupts.stop, selection.fails_on_strict)
    whole = runner.run(target, chosen, options.jobs, show_progress)
    reports.write(whole, options.out)
    say(f"the report is {options.out / 'report.html'}")
    print(json.dumps(reports.as_json(whole)) if options.format == "json" else reports.as_text(whole), flush=True)
    if interrupts.number:
        return 128 + interrupts.number
    if not runner.is_complete or all(each.verdict == NOT_RUN for each in whole.results):
        return EXIT_FAILURE
    if any(each.fails for each in whole.results):
        return EXIT_DIFFERENCES
    return EXIT_FAILURE if any(each.verdict == NOT_RUN for each in whole.of_level(CORE)) else 0


def main(arguments: list[str] | None = None) -> int:
    options, interrupts = parse(sys.argv[1:] if arguments is None else arguments), Interrupts()
    try:
        selection = select(options.level, options.only or [], is_disposable=options.disposable_cluster or not options.bootstrap_server,
                           has_known_differences=bool(options.known_differences), fails_on_strict=options.fail_on_strict)
        chosen = selection.scenarios
        if options.list:
            rows = [{"feature": each.feature, "scenario": each.name, "cluster_wide": each.is_cluster_wide} for each in chosen]
            lines = (f"{each.feature}\t{each.name}" + "\tcluster-wide" * each.is_cluster_wide for each in chosen)
            print(json.dumps(rows) if options.format == "json" else "\n".join(lines), flush=True)
            return 0
        with contextlib.ExitStack() as stack:
            return clean_up(options, stack) if options.clean_up else run(options, selection, interrupts, stack)
    except (BadUsage, NoMatch, OSError, Unanswered) as error:
        say(str(error))
        return EXIT_USAGE if isinstance(error, (BadUsage, NoMatch)) else EXIT_FAILURE
