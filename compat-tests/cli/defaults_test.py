"""Which broker a command talks to. The test has a network namespace of its own, where the default ports are free."""

import contextlib
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
import unittest

from cli_case import CliCase
from harness.broker import Broker

ISOLATED = ["unshare", "--map-root-user", "--net"]
DEFAULTS = {"listeners": None, "log.dirs": None, "http.listener": None}
FIRST, SECOND, MAPPED, CLOSED = 9092, 19092, 29092, 29093  # below the ports that the kernel gives to outgoing connections


class WhichBroker(CliCase):
    """The first broker has both default ports. The third advertises the first one's address, as a container with a mapped port does."""

    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(contextlib.ExitStack())
        stack.enter_context(Broker(DEFAULTS, arguments=("--dev", "--topic", "first")))
        stack.enter_context(Broker(DEFAULTS, arguments=("--dev", "--port", str(SECOND), "--topic", "second")))
        stack.enter_context(Broker({**DEFAULTS, "advertised.listeners": f"PLAINTEXT://localhost:{FIRST}"}, arguments=("--dev", "--port", str(MAPPED))))

    def test_the_server_may_stand_anywhere_and_have_any_usual_name(self):
        for command in ("-b {} topic list", "topic -b {} list", "topic list --brokers {}", "--brokers={} topic list", "-b{} topic list",
                        "--timeout 5s --bootstrap-servers {} topic -o text list", "topic list --broker-list {}"):
            with self.subTest(command):
                self.assertEqual(self.braid(command.format(f"localhost:{SECOND}")), "second\n")

    def test_a_server_without_a_port_gets_9092(self):
        for server in ("localhost", "PLAINTEXT://127.0.0.1", f"127.0.0.1:{CLOSED},127.0.0.1"):
            self.assertEqual(self.braid(f"topic list -b {server}"), "first\n")
        self.assert_fails("topic list -b [::1]", r"\[::1\]:9092")
        self.assert_fails(f"topic list -b {SECOND}", f"write localhost:{SECOND}", code=2)

    def test_the_variable_of_another_tool_gets_a_warning(self):
        self.environment = {"KAFKA_BOOTSTRAP_SERVERS": f"localhost:{SECOND}"}
        self.assertIn(b"KAFKA_BOOTSTRAP_SERVERS has no effect, so this command uses 127.0.0.1:9092", self.attempt("topic list").stderr)
        self.assertEqual(self.attempt("topic list -b localhost").stderr, b"")

    def test_servers_of_different_clusters_are_objected_to(self):
        both = f"-b localhost:{SECOND},localhost:{CLOSED},localhost:{FIRST}"
        described = self.attempt(f"cluster describe -o json {both}")
        self.assertEqual(described.returncode, 10)
        self.assertRegex(json.loads(described.stdout)["problems"][0], f"different clusters: localhost:{SECOND} to .*, and localhost:{FIRST} to ")
        listed = self.attempt(f"topic list {both}")
        self.assertEqual((listed.returncode, listed.stdout), (0, b"second\n"))
        self.assertIn(b"different clusters", listed.stderr)
        self.assertEqual(self.json(f"cluster describe -b localhost,127.0.0.1,localhost:{CLOSED}")["status"], "healthy")

    def test_an_advertised_address_of_another_cluster_changes_nothing_there(self):
        self.assert_fails(f"topic delete first -b localhost:{MAPPED}", f"advertises localhost:{FIRST}, where a broker of cluster")
        self.assertEqual(self.braid("topic list"), "first\n")
        self.assertEqual(self.attempt(f"health --port {MAPPED}").returncode, 10)

    def test_health_checks_the_broker_that_was_meant_or_names_the_one_it_has_checked(self):
        guessed = self.attempt("health")
        self.assertEqual((guessed.returncode, guessed.stdout), (0, b"ready\n"))
        self.assertIn(b"the broker that listens on 127.0.0.1:9092", guessed.stderr)
        for command in (f"health -b localhost:{SECOND}", f"-b localhost:{SECOND} health --wait", f"health --port {SECOND}", "health --address 127.0.0.1:9404"):
            done = self.attempt(command)
            self.assertEqual((done.stdout, done.stderr), (b"ready\n", b""), command)
        self.assertEqual(self.attempt(f"health -b localhost,localhost:{CLOSED}").returncode, 10)
        self.environment = {"BRAID_BOOTSTRAP_SERVER": f"localhost:{CLOSED}"}
        self.assertRegex(self.attempt("health --wait 0.1").stdout.decode(), f"not ready: timed out after 0.1 s .*localhost:{CLOSED}")

    def test_health_waits_until_the_initial_topics_are_served(self):
        with socket.create_server(("127.0.0.1", CLOSED)) as early:
            waiting = self.start(f"health --wait --port {CLOSED}")
            early.accept()[0].close()
        with Broker(DEFAULTS, arguments=("--dev", "--port", str(CLOSED), "--topic", "late")):
            self.assertEqual(self.next_line(waiting), b"ready\n")
            self.assertEqual(self.braid(f"topic list -b localhost:{CLOSED}"), "late\n")


if __name__ == "__main__":
    if "BRAID_OWN_NETWORK" not in os.environ:
        if subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
            print("not run: this user cannot create a network namespace")
            sys.exit(77)
        sys.exit(subprocess.run([*ISOLATED, sys.executable, *sys.argv], env={**os.environ, "BRAID_OWN_NETWORK": "1"}, check=False).returncode)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
    unittest.main()
