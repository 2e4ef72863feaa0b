"""Argument types, and the options that several benchmarks take."""

import argparse
import math
import pathlib
from collections.abc import Callable, Collection
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
LAYOUTS = ("commitlog", "partition")


def count(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is less than 1")
    return int(text)


def counts(text: str) -> list[int]:
    return [count(word) for word in text.split(",")]


def non_negative(text: str) -> float:
    if not 0 <= float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"{text} is not a number from 0 up")
    return float(text)


def positive(text: str) -> float:
    if non_negative(text) == 0:
        raise argparse.ArgumentTypeError(f"{text} is not above 0")
    return float(text)


def setting(text: str) -> tuple[str, str]:
    key, separator, value = text.partition("=")
    if not key or not separator:
        raise argparse.ArgumentTypeError(f"{text} is not KEY=VALUE")
    return key, value


def add(parser: argparse.ArgumentParser, flag: str, kind: Callable[[str], object], default: object, text: str) -> None:
    parser.add_argument(flag, type=kind, default=default, help=f"{text} (default: {default})")


def add_names(parser: argparse.ArgumentParser, flag: str, names: Collection[str], default: Collection[str] = ()) -> None:
    """An option or a positional argument that takes names, separated by commas or spaces."""
    class Choose(argparse.Action):
        def __call__(self, parser: argparse.ArgumentParser, namespace: argparse.Namespace, values: Any, option_string: str | None = None) -> None:
            chosen = ",".join(values).split(",")
            if unknown := [name for name in chosen if name not in names]:
                parser.error(f"unknown name {unknown[0]!r}; choose from {', '.join(names)}")
            setattr(namespace, self.dest, chosen)

    parser.add_argument(flag, nargs="+" if flag.startswith("-") else "*", action=Choose, default=list(default or names), metavar="NAME",
                        help=f"any of {', '.join(names)} (default: {', '.join(default) or 'all'})")


def add_baseline(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--baseline", default="", metavar="PROGRAM", help="another braid program, which gets a column of its own")


def add_run_options(parser: argparse.ArgumentParser) -> None:
    add(parser, "--data", pathlib.Path, ROOT / "build/bench", "a directory on the disk to measure")
    parser.add_argument("--format", choices=("text", "json", "table"), default="text", help="json is for programs; table is the same as text")
    parser.add_argument("--no-kafka", action="store_true", help="measure only Braid")
    parser.add_argument("--host-network", action="store_true", help="create no network namespace, even if TCP does not use CUBIC")
    parser.add_argument("--smoke", action="store_true", help="tiny sizes, which check that the benchmark works and measure nothing")
