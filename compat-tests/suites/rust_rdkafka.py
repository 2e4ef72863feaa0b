"""The integration tests of rust-rdkafka. Each test is one process."""

import json
import pathlib
import re
import subprocess

from harness import fetched
from suite import FAIL, PASS, SKIP, Suite, call, last_line

RECIPE = pathlib.Path(__file__).with_name("rust_rdkafka.sh")
BUILD_SECONDS = 1800
LIST_SECONDS = 60


class RustRdkafka(Suite):
    name = "rust-rdkafka"
    version = "0.38.0"
    streams = 2
    seconds_max = 90
    node_id = 0  # test_metadata asks for it
    settings = {"num.partitions": "3"}

    def prepare(self):
        for tool, package in {"cargo": None, "cmake": "cmake", "make": "make"}.items():
            fetched.needs(tool, package)
        with fetched.folder(self.name, RECIPE) as (place, stale):
            if stale:
                fetched.run(["bash", RECIPE], cwd=place, seconds=BUILD_SECONDS)
            built = map(json.loads, (place / "built.json").read_text().splitlines())
            self.programs = {each["target"]["name"]: each["executable"] for each in built
                             if each.get("executable") and each["target"]["kind"] == ["test"]}

    def tests(self):
        """`PROGRAM::TEST`."""
        names = []
        for name, program in sorted(self.programs.items()):
            told = subprocess.run([program, "--list"], capture_output=True, text=True, timeout=LIST_SECONDS, check=True, stdin=subprocess.DEVNULL)
            names += [f"{name}::{test}" for test in re.findall(r"^(.*): test$", told.stdout, re.M)]
        return names

    def needs_control(self, test: str) -> str:
        return "it assumes the broker's id" if test.startswith("test_metadata::") or test.endswith("::test_configs") else super().needs_control(test)

    def run(self, test, broker, log):
        program, name = test.split("::", 1)
        code = call([self.programs[program], "--exact", name, "--nocapture"], log, self.limit(test),
                    environment={"KAFKA_HOST": broker, "KAFKA_VERSION": "4.0.0"})
        if code is None:
            return FAIL, f"not ended after {self.limit(test)} s"
        said = pathlib.Path(log).read_text(errors="replace")
        if code == 0:
            return (PASS, "") if re.search(r"^test result: ok. 1 passed", said, re.M) else (SKIP, "the suite leaves it out")
        return FAIL, last_line(log, "panicked at", "assertion", "Error")
