"""The classes of the package braid-kafka, for Python and Node.js, around this build's program. registry_packages_test.py tests the packed files."""

import concurrent.futures
import importlib
import json
import os
import pathlib
import platform
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from harness.broker import PATIENCE_SECONDS, PROGRAM, eventually, run
from harness.records_on_the_wire import delete_topic, fetch, produce
from harness.wire import Client

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "packaging"))
wrap_tarball = importlib.import_module("wrap_tarball")

# Each starts a broker, prints its port and waits. The Python one also forks a worker that outlives it, until its input ends.
PYTHON_RUN = """
import braid_kafka, os, sys
port = braid_kafka.Broker(timeout=600).start()
if os.fork() == 0:
    os.setsid()
    print(port, flush=True)
sys.stdin.read()
"""
PYTHON_FORK = """
import braid_kafka, os
with braid_kafka.Broker(timeout=600) as broker:
    if os.fork() == 0:
        for method in (broker.kill, broker.stop, broker.restart, broker.start):
            try:
                method()
            except braid_kafka.BrokerError as error:
                print(method.__name__ if "forked" in str(error) else error, flush=True)
    else:
        os.wait()
        print(broker.fault("Fetch", disconnect=True).hits())
"""
NODE_RUN = "new (require('braid-kafka').Broker)({ timeoutMs: 600000 }).start().then(console.log); process.stdin.resume()"


def setUpModule():
    global MODULES, braid_kafka
    MODULES = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="braid-")))
    for sources, package, prefix in (("python/braid_kafka", "braid_kafka", "."), ("node", "braid-kafka", platform.machine())):
        wrap_tarball.copy_sources(sources, MODULES / package)
        (MODULES / package / prefix / "bin").mkdir(parents=True)
        (MODULES / package / prefix / "bin/braid").symlink_to(pathlib.Path(PROGRAM).resolve())
    sys.path.insert(0, str(MODULES))
    braid_kafka = importlib.import_module("braid_kafka")


def processes_that_name(folder):
    found = []
    for command_line in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            if os.fsencode(folder) in command_line.read_bytes():
                found.append(int(command_line.parent.name))
        except OSError:
            continue  # it has ended
    return found


class WithTemporaryFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid- with spaces-")))
        self.environment = {**os.environ, "TMPDIR": str(self.folder), "PYTHONPATH": str(MODULES), "NODE_PATH": str(MODULES)}

    def leftovers(self):
        return [*self.folder.iterdir(), *processes_that_name(self.folder)]

    def expect_no_leftovers_of(self, *command):
        """The run ends without closing its broker, is killed alone, or is killed with its process group."""
        for name, end in (("exit", lambda run: run.stdin.close()), ("kill", lambda run: run.kill()),
                          ("kill of the group", lambda run: os.killpg(run.pid, signal.SIGKILL))):
            with self.subTest(name), subprocess.Popen(command, env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as tests:
                self.assertRegex(tests.stdout.readline(), rb"^127\.0\.0\.1:\d+\n")
                eventually(lambda: len(self.leftovers()) == 3, "the directory, the broker and its guardian")
                end(tests)
                tests.wait(PATIENCE_SECONDS)
                eventually(lambda: not self.leftovers(), "the broker and its directory to go")


class Python(WithTemporaryFolder):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch("tempfile.tempdir", str(self.folder)))

    def tearDown(self):
        self.assertEqual(self.leftovers(), [])

    def broker(self, *arguments, **options):
        return braid_kafka.Broker(*arguments, **{"timeout": PATIENCE_SECONDS, **options})

    def topics(self, broker):
        listed = run("topic", "list", "-o", "json", "-b", broker.bootstrap_servers).stdout
        return {each["topic"]: each["partition_count"] for each in json.loads(listed)}

    def test_topics_and_settings_apply_and_the_variables_of_the_application_do_not(self):
        self.enterContext(mock.patch.dict(os.environ, KAFKA_LISTENERS="PLAINTEXT://127.0.0.1:1", KAFKA_NUM_PARTITIONS="7"))
        for topics, settings, expected in ((["a:3", "b"], {"num.partitions": 2, "auto.create.topics.enable": False}, {"a": 3, "b": 2}),
                                           ({"a": 4}, None, {"a": 4}), ("orders", None, {"orders": 1})):
            with self.broker(topics, settings) as broker:
                self.assertEqual(self.topics(broker), expected)
        with self.assertRaisesRegex(TypeError, "num.partitions"):
            self.broker(settings={"num.partitions": None})

    def test_a_misspelled_setting_gets_a_warning(self):
        with self.assertWarnsRegex(UserWarning, "num.partitons is an unknown configuration key"), self.broker(settings={"num.partitons": 2}):
            pass

    def test_the_level_and_the_format_of_the_log_do_not_matter(self):
        self.enterContext(mock.patch.dict(os.environ, BRAID_LOG_LEVEL="error", BRAID_LOG_FORMAT="json"))
        with self.assertWarnsRegex(UserWarning, "num.partitons"), self.broker(settings={"num.partitons": 2}) as broker:
            self.assertEqual(broker.log(), "")

    def test_it_takes_a_fixed_port_and_a_directory_of_its_own(self):
        kept = self.enterContext(tempfile.TemporaryDirectory(dir=MODULES))
        with socket.socket() as holder:
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind(("127.0.0.1", 0))
            port = holder.getsockname()[1]
            for key, topics in (("log.dirs", "a"), ("log.dir", ())):
                with self.broker(topics, {key: kept}, port=port) as broker:
                    self.assertEqual((broker.port, self.topics(broker)), (port, {"a": 1}))
                    self.assertRaisesRegex(braid_kafka.BrokerError, f"port {port}.*in use", self.broker(port=port).start)

    def test_a_fault_strikes_until_it_is_cleared(self):
        with self.broker("a") as broker, Client(broker.port) as client:
            with broker.fault("Produce", topic="a", error="NOT_ENOUGH_REPLICAS") as fault:
                self.assertEqual((produce(client, "a", 0).error, fault.hits()), (19, 1))
            self.assertEqual((produce(client, "a", 0).error, fault.hits()), (0, 1))
            self.assertRaisesRegex(braid_kafka.BrokerError, "only OffsetCommit", broker.fault, "Fetch", group="-g", disconnect=True)
            with broker.fault("Produce", client_id="", delay=0.01) as fault:
                self.assertEqual((produce(client, "a", 0).error, fault.hits()), (0, 1))
                broker.kill()

    def test_a_forked_process_cannot_start_or_end_the_broker(self):
        ended = subprocess.run([sys.executable, "-B", "-c", PYTHON_FORK], env=self.environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                               check=False)
        self.assertEqual(ended.stdout.split(), ["kill", "stop", "restart", "start", "0"], ended.stderr)

    def test_start_names_an_unsupported_platform(self):
        with mock.patch("sys.platform", "darwin"):
            self.assertRaisesRegex(braid_kafka.BrokerError, "no broker for darwin.*needs Linux", self.broker().start)

    def test_an_outage_keeps_the_port_and_the_data(self):
        with self.broker(["a", "deleted"]) as broker:
            address = broker.bootstrap_servers
            with Client(broker.port) as client:
                delete_topic(client, "deleted")
            for count, end in enumerate((broker.kill, broker.stop), 1):
                with Client(broker.port) as client:
                    self.assertEqual(produce(client, "a", 0).error, 0)
                end()
                self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", broker.port))
                self.assertEqual(broker.start(), address)
                with Client(broker.port) as client:
                    self.assertEqual(fetch(client, "a", 0)[0], count)
            self.assertEqual((broker.restart(), self.topics(broker)), (address, {"a": 1}))
            self.assertEqual(broker.log().count("RECOVERY to RUNNING"), 4)

    def test_the_port_stays_reserved_during_an_outage(self):
        with self.broker() as broker, socket.socket() as other:
            broker.kill()
            self.assertRaisesRegex(OSError, "in use", other.bind, ("127.0.0.1", broker.port))

    def test_brokers_run_in_parallel(self):
        brokers = [self.broker(f"own-{number}") for number in range(4)]
        with concurrent.futures.ThreadPoolExecutor(len(brokers)) as pool:
            list(pool.map(braid_kafka.Broker.start, brokers))
        for number, broker in enumerate(brokers):  # they outlive the threads that started them
            self.assertEqual(self.topics(broker), {f"own-{number}": 1})
            broker.close()

    def test_a_failed_start_raises_an_error_with_the_log(self):
        for options, message in (({"settings": {"num.partitions": "many"}}, "exit code 2.*num.partitions"), ({"topics": ["a b"]}, "cannot create topic a b"),
                                 ({"timeout": 0}, "not ready within 0 s")):
            with self.assertRaisesRegex(braid_kafka.BrokerError, f"(?s){message}"):
                self.broker(**options).start()
        for folder, message in (("/no/such/folder", "cannot create.*/no/such/folder"), ("/a,b", "without a comma")):
            with mock.patch("tempfile.tempdir", folder), self.assertRaisesRegex(braid_kafka.BrokerError, message):
                self.broker().start()

    def test_stop_reports_a_crash(self):
        with self.broker() as broker:
            os.kill(*processes_that_name(f"--data-dir={self.folder}"), signal.SIGKILL)
            self.assertRaisesRegex(braid_kafka.BrokerError, "(?s)signal 9.*RUNNING", broker.stop)

    def test_the_next_run_cleans_up_after_a_killed_guardian_and_spares_the_others(self):
        with subprocess.Popen([sys.executable, "-B", "-c", PYTHON_RUN], env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as tests:
            tests.stdout.readline()
            os.kill(*processes_that_name(f"guardian\0{self.folder}"), signal.SIGKILL)
            tests.kill()
            eventually(lambda: not processes_that_name(self.folder), "the broker to notice the end of its input")
        with self.broker("spared") as spared:
            eventually(lambda: len(self.leftovers()) == 3, "the earlier directory to go")
            with self.broker():
                pass
            self.assertEqual((len(self.leftovers()), self.topics(spared)), (3, {"spared": 1}))

    def test_nothing_outlives_a_run(self):
        self.expect_no_leftovers_of(sys.executable, "-B", "-c", PYTHON_RUN)


@unittest.skipUnless(shutil.which("node"), "Node.js is missing")
class Node(WithTemporaryFolder):
    def test_the_class(self):
        ended = subprocess.run(["node", HERE / "braid_kafka_tests/broker_test.js"], env={**self.environment, "BRAID_PROGRAM": PROGRAM},
                               capture_output=True, text=True, timeout=5 * PATIENCE_SECONDS, check=False)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        self.assertRegex(ended.stdout, r"pass [1-9]")
        self.assertEqual(self.leftovers(), [])

    def test_nothing_outlives_a_run(self):
        self.expect_no_leftovers_of("node", "-e", NODE_RUN)


if __name__ == "__main__":
    unittest.main()
