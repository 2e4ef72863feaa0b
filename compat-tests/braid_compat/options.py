"""The command line. `braid compat` parses the same options before it passes them on, and `braid-compat` has only this parser."""

from __future__ import annotations

import argparse
import os
import pathlib
import re
import sys

from braid_compat import __version__
from braid_compat.client.connection import Address
from braid_compat.client.guard import RUN_PREFIX, USER_PREFIX
from braid_compat.limits import JOBS, JOBS_MAX, LABEL_LENGTH_MAX, TIMEOUT_SECONDS, TIMEOUT_SECONDS_MAX, USER_PREFIX_LENGTH_MAX
from braid_compat.results import LEVELS

COMMAND = "braid-compat" if pathlib.Path(sys.argv[0]).stem == "braid-compat" else "braid compat"
DEFAULT_PORT = 9092
SERVER = re.compile(r"(?:[\w+.-]*://)?(?:\[(?P<bracketed>[^][/\s]+)\]|(?P<plain>[^][/\s:]+|[0-9a-fA-F.]*:[0-9a-fA-F.:]*?[0-9a-fA-F]))(?::(?P<port>[0-9]+))?")
AMOUNT, UNIT_SECONDS = r"([0-9]*\.?[0-9]+)(ms|s|m|h|d)", {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
EPILOG = """It changes only resources whose names have the run's prefix, braid-compat-RANDOM-. Exit codes: 0 the core and the offered features pass,
10 one of them fails, 1 the core could not run or the run is incomplete, 2 invalid usage, 130 interrupted."""


def _server(text: str) -> Address:
    if text.isdigit():
        raise argparse.ArgumentTypeError(f"'{text}' is not HOST or HOST:PORT; for a port, write localhost:{text}")
    found = SERVER.fullmatch(text)
    if not found or (found["plain"] or "").count(":") == 1 or not 0 < int(found["port"] or DEFAULT_PORT) <= 0xFFFF:
        raise argparse.ArgumentTypeError(f"'{text}' is not HOST:PORT with a port from 1 to 65535")
    return found["bracketed"] or found["plain"], int(found["port"] or DEFAULT_PORT)


def _servers(text: str) -> list[Address]:
    if not (servers := [_server(item.strip()) for item in text.split(",") if item.strip()]):
        raise argparse.ArgumentTypeError("the list of brokers is empty")
    return servers


def _text(text: str) -> str:
    if not text:
        raise argparse.ArgumentTypeError("the text is empty; is a shell variable unset?")
    return text


def _path(text: str) -> pathlib.Path:
    return pathlib.Path(_text(text))


def _label(text: str) -> str:
    if not _text(text.strip()).isprintable() or len(text) > LABEL_LENGTH_MAX:
        raise argparse.ArgumentTypeError(f"it must be one line of at most {LABEL_LENGTH_MAX} printable characters")
    return text.strip()


def _prefix(text: str) -> str:
    if not USER_PREFIX.fullmatch(_text(text)):
        raise argparse.ArgumentTypeError(f"it becomes part of topic names, and may have up to {USER_PREFIX_LENGTH_MAX} ASCII letters, digits, '.', '_' and '-'")
    return text


def _run_prefix(text: str) -> str:
    if not RUN_PREFIX.fullmatch(text):
        raise argparse.ArgumentTypeError("it needs the whole prefix of one run, such as braid-compat-0123abcd-")
    return text


def _jobs(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= JOBS_MAX:
        raise argparse.ArgumentTypeError(f"'{text}' is not a number from 1 to {JOBS_MAX}")
    return int(text)


def _seconds(text: str) -> float:
    try:
        seconds = sum(float(number) * UNIT_SECONDS[unit] for number, unit in re.findall(AMOUNT, text)) if re.fullmatch(f"({AMOUNT})+", text) else float(text)
    except ValueError:
        seconds = 0
    if not 0 < seconds <= TIMEOUT_SECONDS_MAX:
        raise argparse.ArgumentTypeError(f"'{text}' is not a number above 0 and up to {TIMEOUT_SECONDS_MAX}, or a duration such as 90s")
    return seconds


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(COMMAND, "%(prog)s [OPTIONS]", "Test whether any broker is compatible with Apache Kafka.", EPILOG, allow_abbrev=False)
    add = parser.add_argument
    add("--version", action="version", version=f"braid-compat {__version__}")
    add("-b", "--bootstrap-server", type=_servers, action="extend", metavar="HOST[:PORT]", help="the cluster to test; default: a temporary Braid")
    add("--brokers", "--bootstrap-servers", "--broker-list", dest="bootstrap_server", type=_servers, action="extend", help=argparse.SUPPRESS)
    add("--command-config", type=_text, metavar="FILE", help="properties of a Java or librdkafka client; default: $BRAID_COMMAND_CONFIG")
    add("--only", type=_text, action="append", metavar="PATTERN", help="run the features or scenarios whose name matches, as in a shell; may be repeated")
    add("--level", choices=LEVELS, help="the highest level to run; default: features, or strict on a disposable cluster")
    add("--fail-on-strict", action="store_true", help="run the strict level too, and let its differences affect the exit code")
    add("--list", action="store_true", help="print the features and their scenarios, and run nothing")
    add("--disposable-cluster", action="store_true", help="also run scenarios that change the whole cluster, which can delete its data")
    add("--known-differences", type=_path, metavar="FILE", help="run the strict level, and fail on differences that are not in this table")
    add("--prefix", type=_prefix, metavar="TEXT", help="put this text before braid-compat- in all names")
    add("--label", type=_label, metavar="TEXT", help="the broker's name in the results, such as its product and version")
    add("--out", type=_path, default="braid-compat", metavar="DIR", help="where to write report.html, results.json and junit.xml; default: %(default)s")
    add("--jobs", type=_jobs, default=JOBS, metavar="N", help="scenarios that run at the same time; default: %(default)s")
    add("--timeout", type=_seconds, default=TIMEOUT_SECONDS, metavar="SECONDS", help="how long to wait for one response or condition; default: %(default)g")
    add("-o", "--format", choices=("text", "json"), default="text", help="format of the summary; default: text")
    add("--compare", type=_path, action="append", metavar="RESULT", help="run nothing, and show this results.json beside the others; repeat it for each")
    add("--clean-up", type=_run_prefix, metavar="PREFIX", help="run nothing, and remove what a killed run has left behind")
    add("--program", type=_text, default="braid", metavar="FILE", help="the program of the temporary Braid; default: braid, on the PATH")
    return parser


def _conflict(options: argparse.Namespace) -> str:
    def given(*names: str) -> list[str]:
        return [f"--{name}" for name in names if getattr(options, name.replace("-", "_"))]

    if len(modes := given("list", "compare", "clean-up")) > 1:
        return f"{modes[0]} excludes {modes[1]}"
    if options.compare and (others := given("bootstrap-server", "only", "level", "fail-on-strict", "known-differences", "prefix", "label")):
        return f"--compare runs nothing, so it excludes {others[0]}"
    if not options.bootstrap_server and (others := given("command-config", "disposable-cluster", "clean-up")):
        return f"{others[0]} requires --bootstrap-server"
    if options.level in LEVELS[:-1] and (others := given("fail-on-strict", "known-differences")):
        return f"{others[0]} concerns the strict level, which --level {options.level} leaves out"
    if options.clean_up and not options.clean_up.startswith(options.prefix or ""):
        return "--clean-up needs the whole prefix of one run, which begins with the text of --prefix"
    return ""


def parse(arguments: list[str] | None) -> argparse.Namespace:
    """Exits with 2 for invalid usage."""
    parser = _parser()
    options = parser.parse_args(arguments)
    if conflict := _conflict(options):
        parser.error(conflict)
    options.prefix = options.prefix or ""
    options.command_config = options.command_config or os.environ.get("BRAID_COMMAND_CONFIG", "")
    return options
