"""`./dev compare --volume` at a size that measures nothing."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from volume.limits import Model
from volume.mount import missing_requirement

RUN = pathlib.Path(__file__).parents[1] / "comparison/run.py"
SLOW = Model(3000, 125, 20)


class Comparison(unittest.TestCase):
    def test_the_brokers_use_the_volume_and_the_report_names_its_model(self):
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        words = f"--volume {SLOW.argument()} --volume-gib 4 --no-kafka --cases durable --partitions 2 --rounds 1 --seconds 0.1 --bytes 4MiB".split()
        done = subprocess.run([sys.executable, "-B", RUN, *words, "--out", out], capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        results = json.loads((out / "results.json").read_text())
        self.assertEqual((results["disk_model"], results["machine"]["file_system"]), (str(SLOW), "ext4"))
        latency, = (metric for metric in results["metrics"] if metric["id"] == "durable_p99")
        for cell in latency["rows"][0]["cells"].values():
            self.assertGreaterEqual(cell["median"], SLOW.latency_ms)


if __name__ == "__main__":
    if reason := missing_requirement():
        print(f"not run: {reason}")
        sys.exit(77)
    unittest.main()
