"""The recipe of docs/guides/schema_registry.md works as printed, and the registry recovers its schemas from the broker after both are killed."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from typing import Any

from harness import fetched
from harness.broker import Broker
from harness.server_process import ServerProcess, reserve_port

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/guides/schema_registry.md").read_text()
INSTALL, START, PROGRAM = re.findall(r"^```\w+\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
SETTINGS = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
RUN_SECONDS = 300


def installed() -> pathlib.Path:
    fetched.needs("mvn")
    script = fetched.WORK / "schema_registry.sh"
    script.parent.mkdir(parents=True, exist_ok=True)
    script.write_text(INSTALL)
    with fetched.folder("schema_registry", script) as (place, stale):
        folder: pathlib.Path = place / "installed"
        if stale:
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            fetched.run(["sh", "-e", script], cwd=folder)
    return folder


class Registry(ServerProcess):
    START_SECONDS = RUN_SECONDS
    POLL_SECONDS = 0.5

    def __init__(self, directory: pathlib.Path, broker_port: int) -> None:
        super().__init__(directory, cwd=installed())
        self.ports = {"9092": broker_port, "8081": reserve_port(), "9000": reserve_port()}

    def with_ports(self, text: str) -> str:
        return re.sub("|".join(self.ports), lambda port: str(self.ports[port[0]]), text)

    def command(self) -> list[str]:
        return ["sh", "-c", f"exec {self.with_ports(START)}"]

    def get(self, path: str) -> Any:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(self.with_ports("http://127.0.0.1:8081/apis/ccompat/v7/") + path, timeout=RUN_SECONDS) as response:
            return json.load(response)

    def is_started(self) -> bool:
        try:
            self.get("subjects")
        except OSError:
            return False
        return True


class Recipe(unittest.TestCase):
    def run_program(self, registry: Registry) -> None:
        done = subprocess.run([installed() / "client/bin/python", "-c", registry.with_ports(PROGRAM)], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=RUN_SECONDS, check=False)
        self.assertEqual(done.stdout.splitlines(), re.findall(r"It prints `(.*?)`", PAGE), done.stderr[-3000:])

    def test_a_record_is_read_with_its_schema_also_after_a_crash(self) -> None:
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        settings = {**SETTINGS, "log.dirs": directory / "broker"}
        broker = self.enterContext(Broker(settings))
        registry = Registry(directory / "registry", broker.port)
        self.addCleanup(registry.close)
        registry.start()
        self.run_program(registry)
        registered = registry.get("subjects/avro-orders-value/versions/latest")

        registry.kill()
        broker.kill()
        broker = self.enterContext(Broker(settings))
        registry.ports["9092"] = broker.port
        registry.start()
        self.assertEqual(registry.get("subjects/avro-orders-value/versions/latest"), registered)
        self.run_program(registry)


if __name__ == "__main__":
    try:
        fetched.needs("java")
        installed()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
