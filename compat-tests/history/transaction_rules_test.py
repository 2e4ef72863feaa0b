"""Each transaction rule rejects a history with its anomaly."""

import unittest

from harness.transaction_calls import Batch
from transaction_rules import INPUT, OUTPUT, Poll, Transaction, TransactionHistory, findings

IN, OUT = (INPUT, 0), (OUTPUT, 0)


def log(producer, *entries):
    return [Batch(at, at + 1, producer, 0, True, *((entry, []) if entry in ("commit", "abort") else (None, [(at, "k", entry)])))
            for at, entry in enumerate(entries)]


def good():
    return TransactionHistory(
        transactions=[Transaction("w1", "writer", (0, 1), 2, [(IN, "a")], commit_sent=5, outcome="commit"),
                      Transaction("w2", "writer", (0, 1), 2, [(IN, "b")]),
                      Transaction("c1", "copier", (0, 1), 2, [(OUT, "c1=a")], ["a"], (0, 4), 9, "unknown")],
        polls=[Poll(IN, 8, [(0, "k", "a")], (0, 4), 4, 4, [(1, 2)])], stable_offsets={IN: [0, 2, 4]},
        logs={IN: log(1, "a", "commit", "b", "abort"), OUT: log(2, "c1=a", "commit")}, positions={0: 4})


ANOMALIES = {
    "atomicity: w1": lambda history: history.logs.update({IN: log(1, "a", "abort", "b", "abort")}),
    "atomicity: w2": lambda history: history.logs.update({IN: log(1, "a", "commit", "b", "commit")}),
    "atomicity: c1": lambda history: history.transactions[2].writes.append((IN, "torn")),
    "atomicity: the group's offset": lambda history: history.positions.update({0: 2}),
    "isolation: b": lambda history: history.polls.append(Poll(IN, 8, [(2, "k", "b")])),
    "isolation: a": lambda history: setattr(history.polls[0], "time", 4),
    "isolation: a was read": lambda history: setattr(history.polls[0], "stable", 0),
    "differs from the final log": lambda history: history.polls[0].records.clear(),
    "above the high watermark": lambda history: setattr(history.polls[0], "high", 3),
    "fell from": lambda history: history.stable_offsets[IN].insert(0, 2),
    "hangs": lambda history: history.stable_offsets[IN].pop(),
    "has a gap": lambda history: history.logs[IN].pop(2),
    "lack one marker": lambda history: history.logs.update({IN: log(1, "a", "b", "commit")}),
    "more markers": lambda history: history.logs.update({OUT: log(2, "c1=a", "commit", "commit")}),
    "copied 0 times": lambda history: history.logs.update({OUT: log(2, "c1=a", "abort")}),
    "copied 2 times": lambda history: history.logs.update({OUT: log(2, "c1=a", "c1=a", "commit")}),
    "had fenced it": lambda history: history.transactions.append(Transaction("c2", "copier", (2, 3), 2)),
    "aborted_lists": lambda history: history.polls[0].aborted.append((1, 0)),
    "cycles": lambda history: history.transactions[0].reads.append("c1=a"),
}


class Rules(unittest.TestCase):
    def test_a_good_history_has_no_findings(self):
        self.assertEqual(findings(good()), [])

    def test_each_anomaly_is_found(self):
        for expected, spoil in ANOMALIES.items():
            with self.subTest(expected):
                spoil(history := good())
                self.assertIn(expected, "\n".join(findings(history)))


if __name__ == "__main__":
    unittest.main()
