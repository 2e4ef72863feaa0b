"""The samples of a benchmark, as Markdown tables and as JSON."""

import dataclasses
import statistics
import sys
from collections.abc import Collection
from typing import Any, Self

Samples = dict[str, list[float]]  # by column
NAMED_ROWS_MAX = 8  # for one marked round
EXTRA_DISK_LATENCIES_MAX = 2  # how much longer than on Kafka a client may wait


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def number_text(value: float) -> str:
    size = abs(value)
    return f"{value:,.{0 if size >= 100 or size == int(size) else 1 if size >= 10 else 2 if size >= 0.1 else 3}f}"


def summary(samples: list[float]) -> str:
    """The median and the range."""
    median, low, high = map(number_text, (statistics.median(samples), min(samples), max(samples)))
    return median if len(samples) == 1 else f"{median} ({low}–{high})"


def median_of_rounds(values: dict[int, float], marked: Collection[int]) -> float | None:
    """The keys are the indexes of the rounds. Marked rounds are left out if two others remain."""
    unmarked = [value for index, value in values.items() if index not in marked]
    return statistics.median(unmarked if len(unmarked) >= 2 else values.values()) if values else None


def neighbour_ratio(ours: list[float], theirs: list[float], marked: Collection[int] = ()) -> float | None:
    """The median of the ratios within each round. Marked rounds are left out if two others remain. None if the divisors are 0."""
    return median_of_rounds({index: our / their for index, (our, their) in enumerate(zip(ours, theirs, strict=False)) if their}, marked)


@dataclasses.dataclass
class Label:
    """A row's name in the JSON output of `cluster` and `broker`. Programs read it, so it stays when the table's wording changes.
    Only `broker` has the other fields."""

    name: str
    at: str = ""
    unit: str = ""
    goal: str = ""  # such as ">= 0.7": a bound for the ratio, or for the median of a row with one column
    costs: dict[str, float] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Table:
    """The title names what all rows measure. If it is empty, each row ends with its own unit. More is better only where the unit ends with "/s"."""

    title: str
    baseline: str  # the column that the others are divided by, if the table has it
    rows: dict[str, Samples] = dataclasses.field(default_factory=dict)
    marks: dict[str, dict[str, str]] = dataclasses.field(default_factory=dict)  # why, by row and by the number of the round
    disk_latency_ms: float = 0  # if set, times in ms are compared by their difference in this unit, and other rows are not compared

    def name_of(self, row: str) -> str:
        return f"{row}, {self.title}" if self.title else row

    def add(self, row: str, column: str, value: float) -> None:
        self.rows.setdefault(row, {}).setdefault(column, []).append(value)
        progress(f"  {self.name_of(row)}: {column} {number_text(value)}")

    def mark(self, row: str, index: int, reason: str) -> None:
        self.marks.setdefault(row, {})[str(index + 1)] = reason

    def marked_indexes(self, row: str) -> list[int]:
        return [int(number) - 1 for number in self.marks.get(row, {})]

    def ratio(self, row: str, column: str) -> str:
        """Bold if the column is worse than the baseline."""
        cells = self.rows[row]
        ratio = neighbour_ratio(cells.get(column, []), cells.get(self.baseline, []), self.marked_indexes(row))
        if ratio is None:
            return ""
        is_loss = round(ratio, 2) < 1 if self.name_of(row).endswith("/s") else round(ratio, 2) > 1
        return f"**{number_text(ratio)}**" if is_loss else number_text(ratio)

    def extra_disk_latencies(self, row: str, column: str) -> str:
        """The median of the differences within each round. It is bold if it exceeds the allowance."""
        cells = self.rows[row]
        rounds = zip(cells.get(column, []), cells.get(self.baseline, []), strict=False)
        extra = median_of_rounds({index: (our - their) / self.disk_latency_ms for index, (our, their) in enumerate(rounds)}, self.marked_indexes(row))
        if extra is None or not row.endswith(", ms"):
            return ""
        return f"**{extra:+,.1f}**" if round(extra, 1) > EXTRA_DISK_LATENCIES_MAX else f"{extra:+,.1f}"

    def markdown(self) -> str:
        comparison, compare = ("extra disk latencies", self.extra_disk_latencies) if self.disk_latency_ms else ("ratio", self.ratio)
        columns = sorted(dict.fromkeys(column for cells in self.rows.values() for column in cells), key=lambda column: column == self.baseline)
        compared = columns[:-1] if self.baseline in columns else []
        head = [self.title or "measure", *columns, *([comparison] if len(compared) == 1 else [f"{comparison}, {column}" for column in compared])]
        lines = [head, ["---"] * len(head)]
        for row, cells in self.rows.items():
            lines.append([f"{row} †" if row in self.marks else row, *(summary(cells[column]) if column in cells else "" for column in columns),
                          *(compare(row, column) for column in compared)])
        return "\n".join(f"| {' | '.join(line)} |" for line in lines)


@dataclasses.dataclass
class Results:
    tables: list[Table] = dataclasses.field(default_factory=list)
    notes: list[str] = dataclasses.field(default_factory=list)  # what a reader of the figures must know
    errors: list[str] = dataclasses.field(default_factory=list)
    labels: dict[str, Label] = dataclasses.field(default_factory=dict)  # with the keys of samples()

    @classmethod
    def load(cls, saved: Any) -> Self:
        """The inverse of dataclasses.asdict(), without the labels."""
        return cls([Table(**table) for table in saved["tables"]], saved["notes"], saved["errors"])

    def table(self, title: str = "", baseline: str = "Kafka") -> Table:
        """Adds the table unless it exists."""
        for table in self.tables:
            if (table.title, table.baseline) == (title, baseline):
                return table
        self.tables.append(Table(title, baseline))
        return self.tables[-1]

    def add(self, row: str, column: str, value: float, label: Label, title: str = "", baseline: str = "Kafka") -> None:
        """Adds a sample to a table, and labels its row."""
        table = self.table(title, baseline)
        table.add(row, column, value)
        self.labels[table.name_of(row)] = label

    def row_lengths(self) -> dict[tuple[int, str], int]:
        """The most samples that a column has, by the table's index and the row."""
        return {(index, row): max(map(len, cells.values())) for index, table in enumerate(self.tables) for row, cells in table.rows.items()}

    def mark_since(self, earlier_lengths: dict[tuple[int, str], int], reason: str) -> None:
        for (index, row), length in self.row_lengths().items():
            for sample in range(earlier_lengths.get((index, row), 0), length):
                self.tables[index].mark(row, sample, reason)

    def mark_lines(self) -> list[str]:
        """A round that measured many rows gets one line for all of them."""
        marked: dict[str, list[str]] = {}
        for table in self.tables:
            for row, rounds in table.marks.items():
                for number, reason in rounds.items():
                    marked.setdefault(f"round {number}: {reason}", []).append(row)
        named = {mark: [f"{len(rows)} rows"] if len(rows) > NAMED_ROWS_MAX else rows for mark, rows in marked.items()}
        return list(dict.fromkeys(f"{row}, {mark}" for mark, rows in named.items() for row in rows))

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)

    def merge(self, other: Results) -> None:
        for table in other.tables:
            for row, cells in table.rows.items():
                self.table(table.title, table.baseline).rows.setdefault(row, {}).update(cells)
            self.table(table.title, table.baseline).marks.update(table.marks)
            self.table(table.title, table.baseline).disk_latency_ms = table.disk_latency_ms
        for text in other.notes:
            self.note(text)

    def samples(self) -> dict[str, Samples]:
        """Every sample, by row and column."""
        return {table.name_of(row): cells for table in self.tables for row, cells in table.rows.items()}

    def tables_markdown(self) -> str:
        return "\n\n".join(table.markdown() for table in self.tables if table.rows)

    def markdown(self) -> str:
        """The report of a run. Unlike the published page, it says why each round was marked."""
        marks = ["† Marked rounds, which a ratio leaves out if two others remain:", "\n".join(f"- {line}" for line in self.mark_lines())]
        return "\n\n".join(filter(None, [self.tables_markdown(), *(marks if self.mark_lines() else []), *self.notes]))
