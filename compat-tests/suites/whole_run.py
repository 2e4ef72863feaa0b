"""What a suite came to when all of it ran."""

import dataclasses
import json
import pathlib

import judging

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORK = ROOT / "build/compat"


@dataclasses.dataclass
class WholeRun:
    suite: str
    version: str
    revision: str  # of Braid
    ended: int  # seconds since 1970
    results: list
    outside: dict  # test → what Braid has not yet, for those that were not run


def path(broker, suite):
    return WORK / broker / f"{suite}.json"


def save(broker, whole):
    """A test a row, with Kafka's outcome beside this broker's; differences first."""
    rows = [{"suite": one.result.suite, "test": one.result.test, "kafka_4_4": one.kafka, broker: one.result.outcome, "seconds": one.result.seconds,
             "detail": one.result.detail, "repeated": one.result.repeated} for one in judging.judge(whole.results)]
    path(broker, whole.suite).parent.mkdir(parents=True, exist_ok=True)
    path(broker, whole.suite).write_text(json.dumps({**dataclasses.asdict(whole), "results": rows}, indent=1) + "\n")
