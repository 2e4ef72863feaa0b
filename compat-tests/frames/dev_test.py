"""A broker for development: what it leaves behind, and what it says."""

import itertools
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import compile_jobs
from harness.broker import PATIENCE_SECONDS, PROGRAM, READY, Broker, run, start_in_vain
from harness.records_on_the_wire import create_topic, fetch, produce
from harness.server_process import clean_environment
from harness.wire import Client

DEV = {"log.dirs": None}
# Scripts in place of the programs whose versions ./dev checks. That of CMake records its other calls.
RECENT_TOOLCHAIN = dict.fromkeys(("g++", "javac", "mvn", "go", "node", "cargo"), "echo 99.0") | {
    "cmake": 'if [ "$1" = --version ]; then echo 99.0; else echo "$@" >>calls; fi'}


class Development(unittest.TestCase):
    def test_it_serves_warns_and_leaves_nothing_behind(self):
        with tempfile.TemporaryDirectory() as among:
            with Broker(DEV, arguments=("--dev",), environment={"TMPDIR": among}) as broker, Client(broker.port) as client:
                self.assertEqual(broker.log().count("DEVELOPMENT MODE"), 2)
                self.assertIn("flush.mode=async", broker.log())
                directory, = pathlib.Path(among).iterdir()
                self.assertIn(str(directory), broker.log())
                self.assertEqual(directory.stat().st_mode & 0o777, 0o700)
                create_topic(broker.port, "t", partitions=1)
                self.assertEqual(produce(client, "t", 0, records=2).error, 0)
                self.assertEqual(fetch(client, "t", 0)[0], 2)
                self.assertEqual(broker.stop(), 0)
                self.assertEqual(list(pathlib.Path(among).iterdir()), [])

    def test_an_override_wins_but_for_the_directory(self):
        with Broker({**DEV, "flush.mode": "sync"}, arguments=("--dev",)) as broker:
            self.assertIn("flush.mode=sync", broker.log())
            self.assertEqual(broker.log().count("DEVELOPMENT MODE"), 1)
        refused = run("serve", "--dev", "--check-config", "--override", "log.dirs=elsewhere")
        self.assertEqual(refused.returncode, 2)
        self.assertIn("remove --override log.dirs", refused.stderr)

    def test_only_this_machine_is_served_where_nothing_else_is_said(self):
        printed = run("serve", "--dev", "--print-config").stdout
        self.assertRegex(printed, r"(?m)^listeners\tPLAINTEXT://127\.0\.0\.1:9092\t")

    def test_new_groups_start_at_once(self):
        printed = run("serve", "--dev", "--print-config").stdout
        self.assertEqual(re.findall(r"(?m)^group\.(?:streams\.)?initial\.rebalance\.delay\.ms\t(\d+)", printed), ["0", "0"])

    def test_the_port_does_not_discard_other_listeners(self):
        self.assertIn("listeners\tPLAINTEXT://127.0.0.1:1234\t", run("serve", "--dev", "--port", "1234", "--print-config").stdout)
        refused = run("serve", "--dev", "--port", "1234", "--check-config", environment={"KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:1"})
        self.assertEqual(refused.returncode, 2)
        self.assertIn("(KAFKA_LISTENERS): --port sets the listeners too", refused.stderr)

    def test_initial_topics_are_created_once(self):
        arguments = ("--topic", "a:3,b", "--topic", "c:2:1:cleanup.policy=compact,delete:retention.ms=1h", "--topic", "paid:view.source=t:view.tags=paid")
        with Broker({"num.partitions": 4}, arguments=("--topic", "t:1:tag.header=status", *arguments)) as broker, Client(broker.port) as client:
            self.assertEqual(produce(client, "a", 2, records=2).error, 0)
            described = run("topic", "describe", "a", "b", "c", "-o", "json", "-b", f"127.0.0.1:{broker.port}").stdout
            self.assertEqual([(each["partition_count"], each["configs"]) for each in json.loads(described)],
                             [(3, {}), (4, {}), (2, {"cleanup.policy": "compact,delete", "retention.ms": "3600000"})])
            self.assertEqual(broker.stop(), 0)
            broker.process.stdout.close()
            broker.start()
            self.assertEqual(broker.log().count("exists, and is left unchanged"), 5)

    def test_a_bad_initial_topic_prevents_the_start(self):
        for topic, code, cause in (("a:0", 2, "is not NAME"), ("a:x", 2, "is not NAME"), (":3", 2, "is not NAME"), ("a:1:retention.ms=7x", 2, "duration"),
                                   ("a b", 1, "cannot create topic a b"), ("a:1:3", 1, "replication factor"), ("a:no.such.key=1", 1, "no.such.key")):
            refused = start_in_vain("--port", "0", "--topic", topic)
            self.assertEqual(refused.returncode, code, refused.stderr)
            self.assertIn(cause, refused.stderr)

    def test_dev_serve_keeps_each_default_that_no_argument_replaces(self):
        function = re.search(r"(?ms)^serve\(\) \{.*?^\}", (pathlib.Path(__file__).resolve().parents[2] / "dev").read_text())[0]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "build/release").mkdir(parents=True)
        (folder / "build/release/braid").symlink_to(pathlib.Path(PROGRAM).resolve())
        (folder / "own.properties").write_text("log.dir=/own\n")
        for arguments, port, directory in (("--log-level debug", 9092, f"{folder}/build/data"), ("--port 1234", 1234, f"{folder}/build/data"),
                                           ("own.properties", 9092, "/own")):
            printed = subprocess.check_output(["bash", "-c", f"build_release() {{ :; }}\n{function}\nserve {arguments} --print-config"], cwd=folder, text=True,
                                              env=clean_environment())
            self.assertIn(f"\nlisteners\tPLAINTEXT://127.0.0.1:{port}\t", printed)
            self.assertIn(f"\nlog.dir\t{directory}\t", printed)

    def test_dev_test_installs_only_missing_packages_and_passes_its_arguments_on(self):
        tools = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        states = "install ok installed kcat\ndeinstall ok config-files mold\ninstall ok installed git-man\ninstall ok installed curl"
        for name, body in {"dpkg-query": f"echo '{states}'", "apt-cache": "", "id": "echo 0", "apt-get": 'echo "$@"', **RECENT_TOOLCHAIN,
                           "python3": 'case $* in --version) echo Python 3.14.0 ;; *.py\\ *) echo "$@" ;; esac'}.items():
            (tools / name).write_text(f"#!/bin/sh\n{body}\n")
            (tools / name).chmod(0o755)
        dev = shutil.copy(pathlib.Path(__file__).resolve().parents[2] / "dev", tools)
        ended = subprocess.run([dev, "test", "--quick", "a|b"], capture_output=True, text=True, check=True, env={"PATH": f"{tools}:/usr/bin:/bin"})
        self.assertEqual(ended.stdout, "-B tools/dev/runs/test.py --quick a|b\n")
        self.assertEqual({"kcat", "mold", "git", "curl"} & set(ended.stderr.splitlines()[-1].split()), {"mold", "git"})

    def cmake_calls_of_dev(self, command):
        """Runs a copy of ./dev without its scripts, and with programs that do nothing."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(pathlib.Path(__file__).resolve().parents[2] / "dev", folder)
        (folder / "compat-tests/harness").mkdir(parents=True)
        shutil.copy(compile_jobs.__file__, folder / "compat-tests/harness")
        (folder / "compat-tests/harness/python_environment.py").touch()
        (folder / "calls").touch()
        idle = dict.fromkeys(("dpkg-query", "apt-cache", "apt-get", "pkg-config"), "")
        for name, body in (idle | RECENT_TOOLCHAIN | {"id": "echo 0", "python3": f'exec {sys.executable} "$@"'}).items():
            (folder / name).write_text(f"#!/bin/sh\n{body}\n")
            (folder / name).chmod(0o755)
        ended = subprocess.run([folder / "dev", *command.split()], capture_output=True, text=True, check=False, env={"PATH": f"{folder}:/usr/bin:/bin"})
        self.assertIn("python3", ended.stderr.splitlines()[-1], "it must get as far as its script")
        return (folder / "calls").read_text()

    def test_dev_builds_nothing_for_the_help_of_a_script(self):
        for command in ("cluster", "bench site", "volume", "compare", "compare --publish", "compare --volume cloud", "compat", "conformance", "failures"):
            self.assertEqual(self.cmake_calls_of_dev(f"{command} --help"), "", command)

    def test_dev_enables_the_tests_before_it_builds_one_of_their_targets(self):
        for command in ("bench site", "volume folder", "failures"):
            self.assertRegex(self.cmake_calls_of_dev(command), r"\A--preset release -DBRAID_TESTS=ON\n--build ", command)


class Supervised(unittest.TestCase):
    def setUp(self):
        self.temporary = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *arguments):
        broker = self.enterContext(subprocess.Popen([PROGRAM, "serve", "--dev", "--supervised", "--log-level=error", *arguments], stdin=subprocess.PIPE,
                                                    stdout=subprocess.PIPE, env=clean_environment({"TMPDIR": str(self.temporary)})))
        self.addCleanup(broker.kill)
        return broker, json.loads(broker.stdout.readline())

    def test_it_prints_one_line_when_ready_and_cleans_up_when_its_input_closes(self):
        broker, ready = self.start("--topic=t", "--override=num.partitons=2")
        address = f"127.0.0.1:{ready['port']}"
        self.assertEqual((ready["bootstrap_servers"], ready["listeners"], ready["pid"]), (address, {"PLAINTEXT": address}, broker.pid))
        self.assertRegex(*ready["warnings"], "^num.partitons is an unknown")
        broker.stdin.write(b"input is ignored\n" * 20_000)
        with Client(ready["port"]) as client:
            self.assertEqual(produce(client, "t", 0).error, 0)
        self.assertEqual((broker.communicate(timeout=PATIENCE_SECONDS)[0], broker.returncode, list(self.temporary.iterdir())), (b"", 0, []))

    def test_the_log_of_the_start_is_written_before_the_ready_line(self):
        for _ in range(10):  # the log has a thread of its own, which often wins the race
            with subprocess.Popen([PROGRAM, "serve", "--dev", "--supervised"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, env=clean_environment({"TMPDIR": str(self.temporary)})) as broker:
                log = "".join(itertools.takewhile(lambda line: '"bootstrap_servers"' not in line, broker.stdout))
                broker.communicate(timeout=PATIENCE_SECONDS)
            self.assertIn(READY, log)

    def test_it_warns_of_segment_sizes_that_internal_topics_do_not_reach(self):
        _, ready = self.start("--override=offsets.topic.segment.bytes=1048577", "--override=transaction.state.log.segment.bytes=1048576",
                              "--override=share.coordinator.state.topic.segment.bytes=104857600")
        self.assertEqual([warning.split()[0] for warning in ready["warnings"] if "internal topics roll at 1 MiB" in warning],
                         ["offsets.topic.segment.bytes", "share.coordinator.state.topic.segment.bytes"])

    def test_a_signal_together_with_the_end_of_its_input_is_no_forced_shutdown(self):
        broker, _ = self.start()
        broker.send_signal(signal.SIGSTOP)
        broker.stdin.close()
        broker.terminate()
        broker.send_signal(signal.SIGCONT)
        self.assertEqual(broker.wait(PATIENCE_SECONDS), 0)

    def test_input_that_has_ended_already_stops_it(self):
        ended = run("serve", "--dev", "--supervised", environment={"TMPDIR": str(self.temporary)})
        self.assertEqual((ended.returncode, list(self.temporary.iterdir())), (0, []), ended.stderr)

    def test_a_named_directory_is_kept(self):
        for offset in range(2):
            broker, ready = self.start("--topic=t", f"--data-dir={self.temporary}/kept")
            with Client(ready["port"]) as client:
                self.assertEqual(produce(client, "t", 0).offset, offset)
            broker.communicate(timeout=PATIENCE_SECONDS)

    def test_its_options_need_dev(self):
        for option in ("--supervised", "--data-dir=data"):
            refused = run("serve", option, "--check-config")
            self.assertEqual((refused.returncode, "--dev" in refused.stderr), (2, True), refused.stderr)


if __name__ == "__main__":
    unittest.main()
