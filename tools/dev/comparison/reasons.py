"""The reasons to use Braid on the README's first screen. Their figures come from runs that are published separately,
so they are read from the tables of the performance page, and always agree with it."""

import re
import sys
from collections.abc import Callable

CELL = re.compile(r"(?P<median>\d[\d,.]*)(?: \(.*\))?(?:, \*(?P<mark>.*)\*)?")
MEASURE = re.compile(r"(?P<title>.*) \((?P<unit>[^()]*)\)")
UNITS = {"acks/s": "writes/s"}
BRAID = "hybrid"


class Figures:
    """The medians in the tables of one generated block. A plain row below a bold one is named "BOLD TITLE: TITLE"."""

    def __init__(self, block: str) -> None:
        self.texts: dict[tuple[str, str], dict[int, str]] = {}
        brokers: list[str] = []
        prefix = ""
        for line in block.splitlines():
            cells = [cell.strip() for cell in line.split("|")[1:-1]]
            if cells[:1] == ["partitions"]:
                brokers, prefix = cells[2:], ""
            elif len(cells) > 2 and (measure := MEASURE.fullmatch(cells[1])):
                title = measure["title"].strip("*")
                name, prefix = (prefix + title, prefix) if title == measure["title"] else (title, f"{title}: ")
                for broker, cell in zip(brokers, map(CELL.fullmatch, cells[2:]), strict=True):
                    if cell:
                        text = f"{cell['median']} {UNITS.get(measure['unit'], measure['unit'])}" + (f" (*{cell['mark']}*)" if cell["mark"] else "")
                        self.texts.setdefault((name, broker), {})[int(cells[0].replace(",", ""))] = text

    def counts(self, name: str) -> list[int]:
        """The partition counts at which Braid has this figure, in ascending order. Raises KeyError if there are none."""
        return sorted(self.texts[name, BRAID])

    def text(self, name: str, partitions: int, broker: str = BRAID) -> str:
        """With its unit and its mark. Raises KeyError if it was not measured."""
        return self.texts[name, broker][partitions]


def durable_writes(local: Figures) -> str:
    default, durable = "Small writes with default durability", "Durable writes"
    count = local.counts(default)[0]
    return (f"**Fast durable writes.** Braid fsyncs before it acknowledges, and reaches {local.text(durable, count)} of one record each. "
            f"Kafka reaches {local.text(durable, count, 'Kafka')} with fsync, and {local.text(default, count, 'Kafka')} without.")


def replays(site: Figures) -> str:
    replay, steady = "All topics from disk: Write latency meanwhile, p99", "Write latency, p99"
    count = site.counts(replay)[0]
    return (f"**Replays do not stall producers.** While a consumer reads old records from {count:,} partitions, p99 write latency rises from "
            f"{site.text(steady, count)} to {site.text(replay, count)}. "
            f"Kafka's rises from {site.text(steady, count, 'Kafka')} to {site.text(replay, count, 'Kafka')}.")


def many_partitions(scaling: Figures) -> str:
    latency, replay = "Write latency, p99", "All topics from disk"
    count = scaling.counts(latency)[-1]
    return (f"**{count:,} active partitions on one broker,** with a p99 write latency of {scaling.text(latency, count)}, "
            f"or {scaling.text(f'{replay}: Write latency meanwhile, p99', count)} during a replay. "
            f"All topics together replay at {scaling.text(replay, count)}, but a single topic at only {scaling.text('One topic from disk', count)}.")


def restarts(local: Figures) -> str:
    restart = "Restart after kill -9"
    count = local.counts(restart)[0]
    return (f"**One program, no JVM.** With {count:,} partitions, it restarts after a crash in {local.text(restart, count)}, "
            f"against Kafka's {local.text(restart, count, 'Kafka')}. A cluster also needs etcd.")


def reasons_list(site: str, scaling: str, local: str) -> str:
    """Takes the generated blocks of the performance page. A reason that lacks one of its figures is left out."""
    reasons: list[tuple[Callable[[Figures], str], str]] = [(durable_writes, local), (replays, site), (many_partitions, scaling), (restarts, local)]
    lines = []
    for reason, block in reasons:
        try:
            lines.append(f"- {reason(Figures(block))}")
        except KeyError as missing:
            print(f"compare: README.md omits its reason {reason.__name__}, because no figure is published for {missing}", file=sys.stderr)
    return "\n".join(lines)
