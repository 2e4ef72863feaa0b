"""Real brokers, etcd and clients under faults: each replication mode's history must keep the rules of compat-tests/history, on every replica.

BRAID_FAULTS is the number of faults for each layout: 3, or 100 with BRAID_FULL. BRAID_SEED repeats their order. A failed run keeps its histories and logs.
"""

import os
import pathlib
import random
import shutil
import tempfile
import unittest

from fault_run import MODES, SETTINGS, WRITER, FaultRun
from harness.cluster import Cluster
from harness.cluster_faults import FAULTS
from rules import findings

COUNT = int(os.environ.get("BRAID_FAULTS") or (100 if os.environ.get("BRAID_FULL") else 3))
SEED = int(os.environ.get("BRAID_SEED") or random.SystemRandom().randrange(1 << 32))


class Faults(unittest.TestCase):
    def check(self, settings, first_fault):
        """Injects each kind of fault in turn, and then random ones."""
        directory, chance = pathlib.Path(tempfile.mkdtemp(prefix="braid-faults-")), random.Random(SEED)
        print(f"BRAID_SEED={SEED}\n{settings}; kept after a failure: {directory}", flush=True)
        faults = [*FAULTS[first_fault:], *FAULTS[:first_fault], *chance.choices(FAULTS + FAULTS[:3], k=COUNT)][:COUNT]
        with Cluster(settings=SETTINGS | settings, etcd_members=3, partitionable=True) as cluster:
            run = FaultRun(cluster, directory, chance)
            try:
                run.run(faults)
            finally:
                for broker in cluster.brokers.values():
                    shutil.copy(broker.log_path, directory)
        # A read-only leader in `async` reports the last high watermark that it received.
        self.assertEqual([text for mode, text in run.seen.regressions if mode != "async"], [])
        for mode in MODES:
            history = run.recorders[mode].history
            self.assertEqual(findings(history)[:20], [], mode)
            idempotent = [send.type for send in history.sends.values() if send.proc == WRITER]
            epochs = sum(epoch for (topic, _), (epoch, _) in run.seen.latest.items() if topic == mode)
            self.assertEqual(set(idempotent), {"ok"}, f"{mode}: the idempotent producer must deliver everything")
            self.assertGreater(epochs, COUNT // 2, f"{mode}: the faults hardly changed a leader")
            print(f"counted: {mode}: {len(history.kills)} faults, {epochs} leader epochs, {sum(send.type == 'ok' for send in history.sends.values())} records")
        shutil.rmtree(directory)

    def test_no_mode_loses_duplicates_or_reorders_a_record_in_the_commitlog_layout(self):
        self.check({"storage.layout": "commitlog"}, first_fault=0)

    def test_no_mode_loses_duplicates_or_reorders_a_record_in_the_partition_layout(self):
        self.check({"storage.layout": "partition"}, first_fault=3)

    if os.environ.get("BRAID_FULL"):
        def test_no_mode_loses_duplicates_or_reorders_a_record_without_fsync(self):
            self.check({"flush.mode": "async", "loop.threads": 2}, first_fault=0)


if __name__ == "__main__":
    unittest.main()
