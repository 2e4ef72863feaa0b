"""Producers and readers go on while the broker is killed and started again: what they were told must be what is there.

BRAID_FULL makes it many kills. BRAID_SEED repeats the moments of the kills. A run that fails keeps its directory, and rules.py judges the
history in there once more.
"""

import os
import random
import shutil
import tempfile
import unittest

from guards import emptiness, summary
from harness.broker import LOOPS
from kills import KilledBroker
from rules import findings

KILLS = 200 if os.environ.get("BRAID_FULL") else 20
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))


class Killed(unittest.TestCase):
    def judge(self, mode):
        print(f"BRAID_SEED={SEED} flush.mode={mode} loops={LOOPS} kills={KILLS}", flush=True)
        directory = tempfile.mkdtemp(prefix="braid-history-")
        kept = f"BRAID_SEED={SEED} flush.mode={mode} loops={LOOPS}; kept: {directory}"
        try:
            history = KilledBroker(directory, mode, SEED).run(KILLS)
            found = findings(history) + emptiness(history)
        except Exception as failure:
            raise AssertionError(f"{failure}; {kept}") from failure
        self.assertEqual(found[:20], [], f"{len(found)} findings; {kept}")
        shutil.rmtree(directory)
        print(f"{mode}: {summary(history)}")

    def test_a_history_over_kills_keeps_every_rule_with_synchronous_flushes(self):
        self.judge("sync")

    def test_a_history_over_kills_keeps_every_rule_with_asynchronous_flushes(self):
        self.judge("async")


if __name__ == "__main__":
    unittest.main()
