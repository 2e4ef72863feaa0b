"""The output of --format json. Programs read it, so its names stay the same when the wording of a table changes."""

import argparse
import json
import platform
import statistics
from collections.abc import Callable, Collection, Iterator

from bench.results import Label, Results, Samples, neighbour_ratio

LANE_NAMES = {"bulk writes, 4 consumers": "bulk writes, 4 tailing consumers"}
LANE_COLUMNS = {"lane": "lane, % of CPU", "first_loop": "lane, % of CPU", "second_loop": "other loops, % of CPU", "writer": "log writer, % of CPU"}
# (table, column, benchmark, the column that it is compared with, that column's name)
TAG_COMPARISONS = (
    ("consuming a 1 % tag, s", "`queue` view", "consume a 1 % tag, `queue`", "filtering in the client", "filtering in the client"),
    ("consuming a 1 % tag, s", "`scan` view", "consume a 1 % tag, `scan`", "filtering in the client", "filtering in the client"),
    ("`inspect find`, s", "index", "`inspect find`", "`--scan`", "`--scan`"),
    ("producing, s", "tags and index", "produce with tags and index", "both off", "both off"),
    ("producing, s", "both off", "produce with both off", "baseline, both off", "the --baseline program"),
)


def spread(samples: list[float]) -> list[float]:
    return [statistics.median(samples), min(samples), max(samples)]


def cluster(results: Results, _options: argparse.Namespace) -> Iterator[object]:
    yield {results.labels[row].name: {f"{system.lower()}{suffix}": value for system, samples in cells.items()
                                      for suffix, value in zip(("", "_min", "_max"), spread(samples), strict=True)}
           for row, cells in results.samples().items()}


def broker_row(label: Label, cells: Samples, marked: Collection[int] = ()) -> dict[str, object]:
    """A column beside Braid's is the floor."""
    row: dict[str, object] = {"measure": label.name, "at": label.at, "unit": label.unit, "figure": spread(cells["Braid"])}
    value = statistics.median(cells["Braid"])
    if floor := next((samples for column, samples in cells.items() if column != "Braid"), None):
        value = neighbour_ratio(cells["Braid"], floor, marked) or 0
        row |= {"floor": spread(floor), "ratio": value}
    if label.goal:
        relation, bound = label.goal.split()
        row |= {"goal": label.goal, "met": value >= float(bound) if relation == ">=" else value <= float(bound)}
    return row | {"costs": label.costs, "note": ""}


def broker(results: Results, options: argparse.Namespace) -> Iterator[object]:
    """The rows without a label repeat a cost of another row."""
    sizes, samples = "smoke" if options.smoke else "full" if options.full else "quick", results.samples()
    marked = {table.name_of(row): table.marked_indexes(row) for table in results.tables for row in table.rows}
    yield {"about": f"kernel {platform.release()}, {sizes} sizes, {options.rounds} rounds",
           "rows": [broker_row(label, samples[row], marked[row]) for row, label in results.labels.items() if "Braid" in samples[row]]}


def lane(results: Results, _options: argparse.Namespace) -> Iterator[object]:
    """Besides the samples, the threads' shares in each round of each workload."""
    shares = {LANE_NAMES.get(row, row): [{name: percent / 100 for name, percent in zip(LANE_COLUMNS, values, strict=True)}
                                         for values in zip(*(cells[column] for column in LANE_COLUMNS.values()), strict=True)]
              for row, cells in results.table("4 loops", "").rows.items()}
    yield {**shares, **results.samples()}


def tags(results: Results, _options: argparse.Namespace) -> Iterator[object]:
    tables = {table.title: table.rows for table in results.tables}
    for title, column, benchmark, other, baseline in TAG_COMPARISONS:
        for shape, cells in tables.get(title, {}).items():
            if column in cells and other in cells:
                yield {"benchmark": f"{benchmark}, {shape}", "seconds": statistics.median(cells[column]), "baseline": baseline,
                       "baseline_seconds": statistics.median(cells[other])}


SHAPES: dict[str, Callable[[Results, argparse.Namespace], Iterator[object]]] = {"cluster": cluster, "broker": broker, "lane": lane, "tags": tags}


def text(results: Results, options: argparse.Namespace) -> str:
    """One JSON value a line."""
    return "\n".join(map(json.dumps, SHAPES[options.name](results, options) if options.name in SHAPES else [results.samples()]))
