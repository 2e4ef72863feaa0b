"""The Python and Java programs in docs/guides/delayed_delivery.md print what the page says, and not before it is due."""

import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time
import unittest

from harness import fetched, kafka
from harness.broker import PROGRAM, Broker

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/guides/delayed_delivery.md").read_text()
SETTINGS = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1, "group.share.assignment.interval.ms": 0,
            "group.share.min.heartbeat.interval.ms": 200, "group.share.heartbeat.interval.ms": 200}
RUN_SECONDS = 300


def run_example(language, file_name, command):
    """Follows the page from the top. Returns the lines of the output, and the seconds that the program took."""
    source = re.search(rf"^```{language}\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)[1]
    commands = "".join(re.findall(r"^```sh\n(.*?)^```$", PAGE[:PAGE.index("```python")], re.DOTALL | re.MULTILINE))
    with Broker(SETTINGS) as broker, tempfile.TemporaryDirectory(prefix="braid-") as folder:
        braid = f'braid() {{ {shlex.quote(str(PROGRAM))} "$@" --bootstrap-server 127.0.0.1:{broker.port}; }}\n'
        subprocess.run(["sh", "-ec", braid + commands], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, timeout=RUN_SECONDS, check=True)
        path = pathlib.Path(folder, file_name)
        path.write_text(source.replace("127.0.0.1:9092", f"127.0.0.1:{broker.port}"))
        began = time.monotonic()
        done = subprocess.run([*command, path], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=RUN_SECONDS, check=False)
        assert done.returncode == 0, done.stderr[-3000:]
        return done.stdout.splitlines(), time.monotonic() - began


class Examples(unittest.TestCase):
    def test_each_record_is_delayed_and_then_retried(self):
        programs = {"python": ("reminder.py", [sys.executable]),
                    "java": ("Reminder.java", ["java", *kafka.QUICK_START, "-cp", fetched.java()[-2].partition(os.pathsep)[2]])}
        with concurrent.futures.ThreadPoolExecutor(len(programs)) as pool:
            for language, run in {name: pool.submit(run_example, name, *program) for name, program in programs.items()}.items():
                with self.subTest(language):
                    lines, seconds = run.result()
                    self.assertEqual(lines, re.findall(r"`(call Ada attempt \d)`", PAGE))
                    self.assertGreaterEqual(seconds, 2)


if __name__ == "__main__":
    try:
        fetched.java()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
