"""Functions that reduce a test's output to one line for results.tsv."""

import re


def last_line(text: str) -> str:
    return (text.rstrip().splitlines() or [""])[-1]


def seed_and_counts(text: str) -> str:
    return "; ".join(re.findall(r"^counted: (.*)", text, re.MULTILINE) + [f"seed {seed}" for seed in re.findall(r"^BRAID_SEED=(.*)", text, re.MULTILINE)])


def verdict_and_counts(text: str) -> str:
    return "; ".join(filter(None, [last_line(re.sub(r"(?m)^sys:1: ResourceWarning.*\n", "", text)), seed_and_counts(text)]))


def executions(text: str) -> str:
    found = re.search(r"^stat::number_of_executed_units: *(\d+)", text, re.MULTILINE)
    return f"{found[1]} executions" if found else last_line(text)


def last_table_row(text: str) -> str:
    """With the heading of each cell."""
    rows = [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("|")]
    return "; ".join(f"{heading}: {cell}" for heading, cell in zip(rows[0], rows[-1], strict=False)) if rows else last_line(text)


def count_of_microbenchmarks(text: str) -> str:
    rows = re.findall(r"^\S+ +[\d.]+ \w?s +[\d.]+ \w?s +\d+", text, re.MULTILINE)
    return f"{len(rows)} benchmarks ran" if rows else last_line(text)


def coverage_by_folder(text: str) -> str:
    totals = re.findall(r"^(\w+/ in all|generated) +\d+ +\d+ +([\d.]+) +\d+ +\d+ +([\d.]+)$", text, re.MULTILINE)
    return "; ".join(f"{name.removesuffix(' in all')}: {lines} % of lines, {branches} % of branches" for name, lines, branches in totals) or last_line(text)


def last_line_with_test_counts(text: str) -> str:
    """Adds the totals of a nested `./dev test`, so that its skipped tests appear in the results."""
    totals = re.findall(r"^\d+ passed, \d+ failed, \d+ skipped$", text, re.MULTILINE)
    return f"{last_line(text)} ({totals[-1]})" if totals else last_line(text)


def timed_steps(text: str) -> str:
    """Each "NAME: N s" of the output, and the verdict."""
    return "; ".join([*re.findall(r"\w[\w.]*: [\d.]+ s\b", text), last_line(text)])
