"""A name resolves to a silent address and then to a working one. The test has its own /etc/hosts, in a private mount namespace."""

import contextlib
import os
import re
import select
import shutil
import socket
import socketserver
import subprocess
import sys
import threading
import unittest

from harness.broker import Broker, config_file, run
from harness.cluster import Cluster
from harness.server_process import reserve_port, wait_until

NAME, SILENT, WORKING = "twice.test", "127.0.0.1", "127.0.0.2"
ISOLATED = ["unshare", "--map-root-user", "--mount"]


class Forward(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target)) as other:
            peers = {self.request: other, other: self.request}
            while data := (ready := select.select(list(peers), [], [])[0][0]).recv(1 << 16):
                peers[ready].sendall(data)


class SecondAddress(unittest.TestCase):
    def behind_the_name(self, target, accepts=False):
        """Returns NAME:PORT. Only its second address leads to the target port. The first has a full backlog, unless it `accepts` and then hangs."""
        port = reserve_port()
        self.enterContext(socket.create_server((SILENT, port), backlog=100 if accepts else 0))
        self.enterContext(socket.create_connection((SILENT, port)))
        relay = socketserver.ThreadingTCPServer((WORKING, port), Forward)
        relay.target, relay.daemon_threads = target, True
        self.enterContext(relay)
        self.addCleanup(relay.shutdown)
        threading.Thread(target=relay.serve_forever, args=[0.02], daemon=True).start()
        return f"{NAME}:{port}"

    def assert_runs(self, *words):
        done = run(*words)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_commands_and_the_mirror_reach_it(self):
        with Broker({"http.listener": "127.0.0.1:0"}) as source:
            address = self.behind_the_name(source.port)
            self.assert_runs("topic", "create", "orders", "-b", f"PLAINTEXT://{address}")
            self.assert_runs("health", "--address", self.behind_the_name(int(re.search(r"monitoring at \S+:(\d+)", source.log())[1])))
            with Broker({"mirror.bootstrap.servers": address}) as mirror:
                wait_until(lambda: "orders" in run("topic", "list", "-b", f"127.0.0.1:{mirror.port}").stdout, "the mirrored topic")
            if os.environ.get("BRAID_FULL"):
                self.assert_runs("topic", "list", "-b", self.behind_the_name(source.port, accepts=True))

    @unittest.skipUnless(shutil.which("etcd"), "etcd is missing")
    def test_the_etcd_client_reaches_it(self):
        for accepts in (False, True) if os.environ.get("BRAID_FULL") else (False,):
            with Cluster(0) as cluster:
                cluster.add_broker({"cluster.etcd.endpoints": "http://" + self.behind_the_name(cluster.etcd.members[0].port, accepts)}).await_ready()


def isolate():
    if subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
        print("not run: this user cannot create a mount namespace")
        return 77
    with config_file(f"127.0.0.1 localhost {socket.gethostname()}\n{SILENT} {NAME}\n{WORKING} {NAME}\n") as hosts:
        inside = 'mount --bind "$0" /etc/hosts && BRAID_OWN_HOSTS=1 exec "$@"'
        return subprocess.run([*ISOLATED, "sh", "-c", inside, hosts.name, sys.executable, *sys.argv], check=False).returncode


if __name__ == "__main__":
    if "BRAID_OWN_HOSTS" not in os.environ:
        sys.exit(isolate())
    if [found[4][0] for found in socket.getaddrinfo(NAME, 1, type=socket.SOCK_STREAM)] != [SILENT, WORKING]:
        print("not run: the resolver does not return both addresses in order")
        sys.exit(77)
    unittest.main()
