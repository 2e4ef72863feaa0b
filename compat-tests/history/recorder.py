"""Keeps a history while it happens, in a file and in memory, and the processes whose lines it is made of."""

import collections
import contextlib
import json
import pathlib
import subprocess
import sys
import threading
import time

from harness.broker import PATIENCE_SECONDS
from history import History

PARTIES = pathlib.Path(__file__).with_name("parties.py")


class Recorder:
    """Lines may come from several threads. What is waited for is counted here."""

    def __init__(self, path):
        self.file = open(path, "w", encoding="utf-8")
        self.lock = threading.Lock()
        self.history = History()
        self.counted_since = self.acknowledged = 0
        self.reached = collections.defaultdict(int)  # (reader, partition) -> the offset behind all that it has read

    def take(self, line):
        event = json.loads(line)
        with self.lock:
            self.file.write(line)
            self.file.flush()
            self.history.take(event)
            self.acknowledged += event["f"] == "send" and event["type"] == "ok" and event["t"] > self.counted_since
            if event["f"] == "poll" and event["v"]:
                reader = event["proc"], event["k"]
                self.reached[reader] = max(self.reached[reader], event["v"][-1][0] + 1)

    def count_from_now(self):
        """Without acknowledgements that were told before and come late."""
        with self.lock:
            self.counted_since, self.acknowledged = time.monotonic(), 0

    def say(self, **words):
        """What the test itself does."""
        self.take(json.dumps({"proc": "test", **words, "t": time.monotonic()}) + "\n")

    def close(self):
        self.file.close()


class Parties:
    """A process of producers or readers; see parties.py."""

    def __init__(self, recorder, complaints, port, topic, partitions, seed, names):
        self.recorder = recorder
        command = [sys.executable, "-B", PARTIES, port, topic, partitions, seed, *names]
        self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=complaints,
                                        text=True)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.recorder.take(line)

    def say(self, word):
        self.process.stdin.write(word + "\n")
        self.process.stdin.flush()

    def stop(self):
        """Until all is told."""
        self.say("stop")
        code = self.process.wait(timeout=2 * PATIENCE_SECONDS)
        assert code == 0, f"{self.process.args} ended with {code}"

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.reader.join(timeout=PATIENCE_SECONDS)
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        self.process.stdout.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
