"""The tests of two clients in Go. Each test is one process, and so are the parts of some."""

import json
import pathlib
import re
import shutil
import subprocess

import sasl_profiles
from harness import fetched
from harness.server_process import reserve_port
from suite import FAIL, PASS, SKIP, Suite, call, last_line

LIST_SECONDS = 60
BUILD_SECONDS = 900


class GoSuite(Suite):
    module = ""
    packages = (".",)
    parts = {}  # of tests whose parts are a test each

    def prepare(self):
        fetched.needs("go")
        with fetched.folder(self.name, pathlib.Path(__file__)) as (place, stale):
            self.place = place
            if stale:
                told = subprocess.run(["go", "mod", "download", "-json", f"{self.module}@{self.version}"], capture_output=True, text=True,
                                      timeout=fetched.FETCH_SECONDS, check=False, stdin=subprocess.DEVNULL, cwd=place)
                if told.returncode != 0:
                    raise fetched.NotRun(f"go mod download {self.module}: {(told.stdout + told.stderr)[-500:]}")
                shutil.rmtree(place / "source", ignore_errors=True)
                shutil.copytree(json.loads(told.stdout)["Dir"], place / "source", copy_function=shutil.copyfile)
                fetched.run(["chmod", "-R", "u+w", place / "source"])
                self.adapt(place / "source")
                for package in self.packages:
                    fetched.run(["go", "test", "-c", "-o", self.program(package), "."], cwd=place / "source" / package, seconds=BUILD_SECONDS,
                                environment={"CGO_ENABLED": "0", "GOFLAGS": "-mod=mod"})

    def program(self, package):
        return self.place / f"{package.replace('/', '_').strip('.') or 'root'}.test"

    def adapt(self, source):
        """What must be changed in the fetched copy so that it finds the broker."""

    def environment(self, broker):
        raise NotImplementedError

    def tests(self):
        """`TEST` of the first package, `PACKAGE.TEST` of the others; `TEST/PART` where the parts are told apart."""
        names = []
        for package in self.packages:
            listed = subprocess.run([self.program(package), "-test.list", ".*"], capture_output=True, text=True, timeout=LIST_SECONDS, check=True,
                                    cwd=self.place / "source" / package, stdin=subprocess.DEVNULL, env={"KGO_SEEDS": "127.0.0.1:1", "HOME": "/"})
            for test in re.findall("^(?:Test|Fuzz).*", listed.stdout, re.M):
                test = test if package == self.packages[0] else f"{package}.{test}"
                names += [f"{test}/{part}" for part in self.parts[test]] if test in self.parts else [test]
        return names

    def run(self, test, broker, log):
        package, name = re.fullmatch(r"(?:(\w+)\.)?((?:Test|Fuzz).*)", test).groups()
        package = package or self.packages[0]
        pattern = "/".join(f"^{re.escape(part)}$" for part in name.split("/"))
        seconds = self.limit(test)
        code = call([self.program(package), "-test.v", "-test.run", pattern, f"-test.timeout={seconds - 5}s"], log, seconds,
                    environment=self.environment(broker), folder=self.place / "source" / package)
        said = pathlib.Path(log).read_text(errors="replace")
        verdict = re.search(rf"^\s*--- (PASS|FAIL|SKIP): {re.escape(name)} ", said, re.M)
        if code == 0 and verdict and verdict[1] != "FAIL":
            return (PASS, "") if verdict[1] == "PASS" else (SKIP, last_line(log, "_test.go"))
        if code is None or "panic: test timed out" in said:
            return FAIL, f"not ended after {seconds} s"
        return FAIL, last_line(log, "_test.go", "panic:")


class FranzGo(GoSuite):
    name = "franz-go"
    version = "v1.22.3"
    module = "github.com/twmb/franz-go"
    packages = ("pkg/kgo",)
    streams = 2
    seconds_max = 180
    # Chained consumers: the balancers differ in what they ask of a broker.
    parts = dict.fromkeys(("TestGroupETL", "TestTxnEtl"), ("range", "cooperative-sticky", "cooperative-sticky/static", "range/848", "sticky/848",
                                                           "sticky/848/static"))

    sasl_port = reserve_port()

    def adapt(self, source):
        """A part that is filtered out never releases its slot of this semaphore, so each of the six needs its own."""
        file = source / "pkg/kgo/helpers_test.go"
        file.write_text(file.read_text().replace("etlSem = make(chan struct{}, 4)", "etlSem = make(chan struct{}, 6)"))

    def profile(self, test):
        return sasl_profiles.on_second_listener(self.sasl_port) if test.startswith("TestSCRAM") else {}

    def environment(self, broker):
        return {"KGO_TEST_SCRAM_SEEDS": f"127.0.0.1:{self.sasl_port}", "KGO_TEST_SCRAM": "adminscram256:admin-secret-256",
                "KGO_SEEDS": broker, "KGO_TEST_RF": "1", "KGO_TEST_RECORDS": "10000", "KGO_LOG_LEVEL": "none"}


class KafkaGo(GoSuite):
    """Its addresses are written into the tests: the copy gets the broker's by a variable instead."""

    name = "kafka-go"
    version = "v0.4.51"
    module = "github.com/segmentio/kafka-go"
    packages = (".", "topics", "compress", "sasl")
    seconds_max = 120
    settings = {"num.partitions": "1", "message.max.bytes": "200000000"}
    with_authorizer = ("TestClientCreateACLs", "TestClientDeleteACLs", "TestClientDescribeACLs")
    # One of them ends the process by a null pointer of its own.
    parts = {"TestReaderConsumerGroup": (
        "basic_handshake", "verify_offset_committed", "verify_offset_committed_when_using_interval_committer",
        "rebalance_across_many_partitions_and_consumers", "consumer_group_commits_on_close", "consumer_group_rebalance",
        "consumer_group_rebalance_across_topics", "consumer_group_reads_content_across_partitions", "Close_immediately_after_NewReader", "Close_immediately_after_NewReader#01")}

    def prepare(self):
        super().prepare()
        self.port, self.sasl_port = map(int, (self.place / "source/port").read_text().split())

    def adapt(self, source):
        port, sasl_port = (reserve_port(), reserve_port())
        (source / "port").write_text(f"{port} {sasl_port}")
        for file in (file for package in self.packages for file in (source / package).glob("*_test.go")):
            if file.name == "address_test.go":
                continue  # of names alone
            text = file.read_text().replace(":9093", f":{sasl_port}")
            for old, new in ((":9092", f":{port}"), ("Port: 9092", f"Port: {port}"), ("Port:            9092", f"Port: {port}"),
                             ("Port != 9092", f"Port != {port}"), ('TCP("localhost")', f'TCP("localhost:{port}")')):
                text = text.replace(old, new)
            file.write_text(text)

    def broker_settings(self, port):
        return {**super().broker_settings(port), "advertised.listeners": f"PLAINTEXT://localhost:{port}"}

    def profile(self, test):
        return sasl_profiles.on_second_listener(self.sasl_port) if test in ("TestWriter", "TestUnsupportedSASLMechanism", "sasl.TestSASL") else {}

    def needs_control(self, test: str) -> str:
        return "the broker's address is compiled into it"

    def environment(self, broker):
        return {"KAFKA_VERSION": "4.0.0", "KAFKA_SKIP_NETTEST": "1"}
