"""The .deb, the tarball, `cmake --install` and the container's entry script, used outside the checkout by a user other than root."""

import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest

from harness.broker import PATIENCE_SECONDS, PROGRAM, clean_environment, eventually, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(PROGRAM).resolve().parent
UNPRIVILEGED = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
INSTALLED = ["bin/braid", "share/man/man1/braid.1", "share/braid/server.properties", "lib/systemd/system/braid.service"]


def output(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=5 * PATIENCE_SECONDS, **options).stdout


def printed_setting(printed, setting):
    """KEY=VALUE as --print-config reports it, for the key of `setting`."""
    key = setting.partition("=")[0]
    return key + "=" + dict(line.split("\t")[:2] for line in printed.splitlines())[key]


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        cls.folder.chmod(0o755)
        output("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", cls.folder)
        cls.deb, = cls.folder.glob("*.deb")
        cls.root = cls.folder / "deb"
        output("dpkg-deb", "--raw-extract", cls.deb, cls.root)
        cls.entry = cls.folder / "run"
        output("install", ROOT / "packaging/docker-run", cls.entry)

    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.work.chmod(0o777)
        self.environment = clean_environment({"PATH": f"{self.root}/usr/bin:/usr/bin:/bin", "TMPDIR": str(self.work)})

    @contextlib.contextmanager
    def serving(self, *command):
        """Starts the broker as systemd would, yields its Kafka and HTTP addresses, and expects a clean shutdown."""
        log, notify = self.work / "log", self.work / "notify"
        environment = {**self.environment, "NOTIFY_SOCKET": str(notify), "KAFKA_LOG_DIRS": str(self.work / "data"),
                       "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "KAFKA_HTTP_LISTENER": "127.0.0.1:0"}
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, log.open("w") as errors:
            systemd.bind(str(notify))
            systemd.settimeout(PATIENCE_SECONDS)
            notify.chmod(0o777)
            process = self.enterContext(subprocess.Popen(command, cwd="/", env=environment, stderr=errors, **UNPRIVILEGED))
            self.addCleanup(process.kill)
            self.assertEqual(systemd.recv(100), b"READY=1")
            yield eventually(lambda: re.search(r"connect to ([\d.:]+).*?http://([\d.:]+)", log.read_text(), re.DOTALL), "the addresses").groups()
            process.terminate()
            self.assertEqual(systemd.recv(100), b"STOPPING=1")
            self.assertEqual(process.wait(PATIENCE_SECONDS), 0)

    def expect_round_trip(self, *command):
        with self.serving(*command) as (address, http):
            output("kcat", "-b", address, "-P", "-t", "greetings", input="hello\n")
            self.assertEqual(output("kcat", "-b", address, "-C", "-t", "greetings", "-e", "-q"), "hello\n")
            self.assertEqual(output("braid", "health", env={**self.environment, "KAFKA_HTTP_LISTENER": http}), "ready\n")

    def expect_installed(self, prefix):
        self.assertEqual([name for name in INSTALLED if not (prefix / name).is_file()], [])
        self.expect_round_trip(prefix / "bin/braid", "serve", prefix / "share/braid/server.properties")

    def test_the_deb_serves_and_declares_its_libraries_and_configuration(self):
        self.expect_installed(self.root / "usr")
        self.assertIn("libzstd1", output("dpkg-deb", "--field", self.deb, "Depends"))
        config = (self.root / "DEBIAN/conffiles").read_text().strip()
        self.assertTrue((self.root / config.lstrip("/")).is_file())
        self.assertIn(f"ExecStart=braid serve {config}\n", (self.root / "usr/lib/systemd/system/braid.service").read_text())

    def test_the_tarball_serves(self):
        tarball, = self.folder.glob("*.tar.gz")
        output("tar", "-xf", tarball, "-C", self.work, "--strip-components=1")
        self.expect_installed(self.work)

    def test_cmake_install_serves(self):
        output("cmake", "--install", BUILD, "--prefix", self.work)
        self.expect_installed(self.work)

    def test_the_container_entry_script_serves(self):
        self.expect_round_trip(self.entry)

    def test_the_container_entry_script_combines_defaults_file_and_variables(self):
        mounted = self.work / "server.properties"
        mounted.write_text("num.partitions=5\nnode.id=3\n")
        config = output(self.entry, "--print-config", env={**self.environment, "BRAID_CONFIG": str(mounted), "KAFKA_NODE_ID": "4"})
        for line in ("log.dir=/var/lib/kafka/data", "num.partitions=5", "node.id=4"):
            self.assertEqual(printed_setting(config, line), line)

    def test_the_sample_configuration_shows_the_real_defaults(self):
        defaults = run("serve", "--print-config").stdout
        shown = re.findall(r"(?m)^#(\S+=.*)", (ROOT / "packaging/server.properties").read_text())
        self.assertGreater(len(shown), 3)
        for line in shown:
            self.assertEqual(printed_setting(defaults, line), line)

    def test_the_man_page_describes_every_command(self):
        commands = re.findall(r"(?m)^  ([a-z]+) ", run("--help").stdout.lower().partition("subcommands:")[2])
        self.assertIn("serve", commands)
        for command in commands:
            self.assertIn(f".TP\n.B {command}\n", (ROOT / "packaging/braid.1").read_text())


class Health(unittest.TestCase):
    def reason(self, server, timeout_ms):
        result = run("health", "--address", f"127.0.0.1:{server.getsockname()[1]}", "--timeout-ms", str(timeout_ms), "--format", "json")
        self.assertEqual((result.returncode, json.loads(result.stdout)["ready"]), (10, False))
        return json.loads(result.stdout)["reason"]

    def test_a_closed_or_silent_port_is_not_ready(self):
        with socket.socket() as server:
            server.bind(("127.0.0.1", 0))
            self.assertIn("refused", self.reason(server, 30_000))
            server.listen()
            self.assertIn("timed out", self.reason(server, 100))

    def test_a_malformed_address_is_a_usage_error(self):
        result = run("health", "--address", "9404")
        self.assertEqual((result.returncode, result.stderr), (2, "braid health: the address must be HOST:PORT, not 9404\n"))


if __name__ == "__main__":
    unittest.main()
