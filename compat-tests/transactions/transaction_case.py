"""A test case with a broker that can be restarted on its directory and port."""

import pathlib
import tempfile
import unittest

from harness.broker import Broker, eventually
from harness.http_pages import get
from harness.transaction_calls import Refused, Session

QUICK = {"http.listener": "127.0.0.1:0", "transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1,
         "transaction.abort.timed.out.transaction.cleanup.interval.ms": 50, "transaction.remove.expired.transaction.cleanup.interval.ms": 50,
         "producer.id.expiration.check.interval.ms": 100}


def metric(broker, prefix):
    values = [float(line.split()[-1]) for line in get(broker, "/metrics")[1].splitlines() if line.startswith(prefix)]
    assert values, f"no metric {prefix}"
    return sum(values)


class TransactionCase(unittest.TestCase):
    def start(self, settings=None):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.settings = {**QUICK, "log.dirs": self.directory / "data", **(settings or {})}
        self.broker = self.enterContext(Broker(self.settings))
        self.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{self.broker.port}"
        self.session = Session(self.broker.port)
        self.addCleanup(self.session.close)
        return self.session

    def restart(self, clean=False, settings=None):
        if clean:
            self.assertEqual(self.broker.stop(), 0)
        self.broker.kill()
        self.settings |= settings or {}
        self.broker = self.enterContext(Broker(self.settings))

    def finish(self, producer, commit):
        """Ends the transaction and waits for its markers."""
        producer.end(commit)
        eventually(lambda: self.session.describe(producer.name)["transaction_state"].startswith("Complete"), "the markers")

    def assert_refused(self, code, action, *arguments, **fields):
        with self.assertRaises(Refused) as caught:
            action(*arguments, **fields)
        self.assertEqual(caught.exception.code, code)
