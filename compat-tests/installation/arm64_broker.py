"""The broker of build/arm64 under qemu: a round trip, and data directories that pass between it and this machine's broker."""

import contextlib
import pathlib
import shlex
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from arm64_sysroot import ROOT, SYSROOT
from harness import broker as harness
from harness.broker import Broker, run
from harness.config_calls import BROKER, alter
from harness.group_calls import GroupClient
from harness.records_on_the_wire import create_topic
from upgrade import stored_directories_test as stored
from upgrade import version_3_state

sys.path.append(str(ROOT / "packaging"))
import complete_package
import glibc_versions

BUILD = ROOT / "build/arm64"
NATIVE = harness.PROGRAM
# Their bytes above 127 are negative as a char on x86-64 and positive on arm64, which would change a careless hash.
TAG, KEY = "payé", "commande-€1"


class Arm64Broker(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        launcher = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")), "braid")
        launcher.write_text(f'#!/bin/sh\nexec {shlex.join(["qemu-aarch64", "-L", str(SYSROOT), str(BUILD / "braid")])} "$@"\n')
        launcher.chmod(0o755)
        cls.emulated = str(launcher)

    def braid(self, *arguments, stdin=None):
        ended = run(*arguments, stdin=stdin)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        return ended.stdout

    def test_the_command_line_and_kcat_make_a_round_trip(self):
        with mock.patch.object(harness, "PROGRAM", self.emulated), Broker() as broker:
            address = f"127.0.0.1:{broker.port}"
            subprocess.run([ROOT / "compat-tests/installation/view_round_trip.sh", address, self.emulated], env=harness.clean_environment(), check=True)
            values = {codec: f"{codec} " * 100 + "\n" for codec in ("gzip", "snappy", "lz4", "zstd")}
            for codec, value in values.items():
                subprocess.run(["kcat", "-b", address, "-P", "-t", "codecs", "-z", codec], input=value, text=True, check=True)
            self.assertEqual(self.braid("topic", "consume", "codecs", "--bootstrap-server", address), "".join(values.values()))
            self.assertEqual(broker.stop(), 0)

    @contextlib.contextmanager
    def serving(self, program, settings):
        """Yields the broker and a client. The broker is killed at the end, unless it was stopped."""
        with mock.patch.object(harness, "PROGRAM", program), Broker(settings) as broker, GroupClient(broker.port) as client:
            yield broker, client

    def state(self, broker, client):
        view = self.braid("topic", "consume", "paid", "--bootstrap-server", f"127.0.0.1:{broker.port}")
        return {"contents": stored.contents(client), "coordinators": version_3_state.read(broker.port), "view": view}

    def write(self, program, settings):
        """The first run ends with a checkpoint and the second with a kill, so the reader needs both the checkpoint and a replay."""
        with self.serving(program, settings) as (broker, client):
            create_topic(broker.port, "orders", 4, [("max.message.bytes", "500000")])
            create_topic(broker.port, "trimmed", 1, [("flush.mode", "async")])
            create_topic(broker.port, "tagged", 1, [("tag.header", "status"), ("index.enable", "true")])
            create_topic(broker.port, "paid", 1, [("view.source", "tagged"), ("view.tags", TAG)])
            for status, key, value in (("open", "other", "book\n"), (TAG, KEY, "lamp\n")):
                self.braid("topic", "produce", "tagged", "--bootstrap-server", f"127.0.0.1:{broker.port}", "--key", key, "--header", f"status={status}",
                           stdin=value)
            stored.write_round(client, broker.port, "early")
            self.assertEqual(broker.stop(), 0)
        with self.serving(program, settings) as (broker, client):
            self.assertEqual(alter(client, BROKER, "", "message.max.bytes", "600000"), 0)
            return stored.write_round(client, broker.port, "late"), self.state(broker, client)

    def expect_to_open(self, writer, reader):
        for layout in ("commitlog", "partition"):
            with self.subTest(layout), tempfile.TemporaryDirectory(prefix="braid-") as directory:
                settings = {"log.dirs": directory, "storage.layout": layout, "commitlog.file.bytes": 1 << 20, "offsets.topic.num.partitions": 2,
                            **version_3_state.SETTINGS}
                (producer, result), written = self.write(writer, settings)
                self.assertEqual(written["view"], "lamp\n")
                with self.serving(reader, settings) as (broker, client):
                    self.assertEqual(self.state(broker, client), written)
                    self.assertEqual(stored.idempotent_write(client, producer, 2), result, "a retry is recognised as a duplicate")
                    version_3_state.expect_clients_to_continue(self, broker.port)
                    self.assertEqual(broker.stop(), 0)
                    self.assertIn("lamp", self.braid("inspect", "find", directory, "--topic", "tagged", "--key", KEY))
                    self.braid("inspect", "verify", directory)

    def test_it_opens_a_directory_of_the_native_broker(self):
        self.expect_to_open(NATIVE, self.emulated)

    def test_the_native_broker_opens_its_directory(self):
        self.expect_to_open(self.emulated, NATIVE)

    def test_a_tarball_of_it_would_need_only_the_oldest_glibc(self):
        loaded = subprocess.run(["qemu-aarch64", "-L", SYSROOT, SYSROOT / "lib/ld-linux-aarch64.so.1", "--list", BUILD / "braid"],
                                stdout=subprocess.PIPE, text=True, check=True).stdout
        libraries = [SYSROOT / word.lstrip("/") for word in loaded.split() if word.startswith(("/lib/", "/usr/lib/"))]
        self.assertIn("libstdc++.so.6", [path.name for path in libraries])
        files = [BUILD / "braid", *(path for path in libraries if not path.name.startswith(("libc.", "libm.", "ld-")))]
        newer = {name for file in files for name, version in glibc_versions.imported_symbols(file).items() if version > complete_package.GLIBC_OLDEST}
        self.assertEqual(newer, set())


if __name__ == "__main__":
    unittest.main()
