"""What the suites are judged by: which tests ask for what Braid doesn't have yet, what Kafka 4.4 itself makes of each, and where we
differ knowingly."""

import dataclasses
import fnmatch
import functools
import pathlib

from suite import PASS

HERE = pathlib.Path(__file__).resolve().parent
UNKNOWN = "?"  # the outcome on Kafka of a test that never ran there


@dataclasses.dataclass(frozen=True)
class Rule:
    """Holds for the tests of a suite whose name matches the pattern."""

    suite: str
    pattern: str
    reason: str

    def holds(self, suite, test):
        return suite == self.suite and fnmatch.fnmatchcase(test, self.pattern)


def rules(name):
    """Of a table in this folder: suite, pattern, reason; `#` begins a comment."""
    lines = [line for line in (HERE / name).read_text().splitlines() if line and not line.startswith("#")]
    return [Rule(*line.split("\t")) for line in lines[1:]]


def first(table, suite, test):
    """The rule that holds for the test, or None."""
    return next((rule for rule in table if rule.holds(suite, test)), None)


@functools.cache
def without_broker() -> set[tuple[str, str]]:
    """(suite, test) of the tests that never connect to the broker."""
    lines = [line for line in (HERE / "without_broker.tsv").read_text().splitlines() if not line.startswith("#")]
    return {(suite, test) for suite, test in (line.split("\t") for line in lines[1:])}


def rows_of_kafka():
    return [line.split("\t") for line in (HERE / "kafka_4_4.tsv").read_text().splitlines()]


def of_kafka():
    """(suite, test) → the outcome on Apache Kafka 4.4.0."""
    return {(suite, test): outcome for suite, test, outcome, _ in rows_of_kafka()[1:]}


def outcome_of_kafka(known, suite, test):
    """Of what of_kafka() knows, or "?". Of a test that passes there as a whole, each part (TEST/PART) does."""
    if (suite, test) in known:
        return known[suite, test]
    whole = test.rpartition("/")[0]
    return PASS if whole and outcome_of_kafka(known, suite, whole) == PASS else UNKNOWN


def keep_of_kafka(results):
    """Writes what tests came to on Kafka into the table, in place of what it said of them."""
    head, *rows = rows_of_kafka()
    known = {(suite, test): (outcome, seconds) for suite, test, outcome, seconds in rows}
    known |= {(result.suite, result.test): (result.outcome, str(result.seconds)) for result in results}
    lines = ["\t".join(head), *("\t".join((*key, *value)) for key, value in sorted(known.items()))]
    (HERE / "kafka_4_4.tsv").write_text("\n".join(lines) + "\n")
