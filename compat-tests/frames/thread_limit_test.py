"""How many threads a test broker takes, and what any broker does when it cannot start one."""

import itertools
import pathlib
import tempfile
import unittest

from harness.broker import Broker, run
from harness.faults import Faults


class Threads(unittest.TestCase):
    def setUp(self):
        self.faults = self.enterContext(Faults())

    def test_a_test_broker_takes_few_on_a_large_machine(self):
        self.faults.begin("cpus", 32)
        with Broker({"log.dirs": None, "loop.threads": None, "storage.layout": None}, ("--dev",), environment=self.faults.environment) as broker:
            self.assertLessEqual(len(list(pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir())), 20)
            self.assertEqual(broker.stop(), 0)

    def test_it_exits_with_a_message_whichever_thread_fails_to_start(self):
        temporary = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for number in itertools.count(1):
            self.faults.begin("no-threads-from", number)
            ended = run("serve", "--dev", "--supervised", "--override=loop.threads=3", environment={**self.faults.environment, "TMPDIR": str(temporary)})
            if ended.returncode == 0:
                break
            self.assertEqual((ended.returncode, list(temporary.iterdir())), (1, []), f"thread {number}: {ended.stderr}")
            self.assertIn("cannot start a thread", ended.stderr)
        self.assertGreater(number, 10)


if __name__ == "__main__":
    unittest.main()
