"""The guide's procedures for a running installation, with the chart's containers in network namespaces. It runs in `./dev full operations`."""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import unittest

import yaml

import debian_root
import guide_shell
import helm_chart
from container_network import ContainerNetwork, http_get
from harness import etcd_releases
from harness.broker import PROGRAM
from harness.fetched import NotRun
from harness.http_pages import Page
from harness.releases import released_program
from harness.server_process import wait_until
from simulated_kubernetes import WAIT_SECONDS, Kubernetes

GUIDE = helm_chart.guide_blocks("sh")
COMPOSE_GUIDE = helm_chart.guide_blocks("sh", helm_chart.GUIDE.with_name("deployment.md"), with_docker=True)
SERVICES = yaml.safe_load((helm_chart.ROOT / "packaging/compose/compose.yaml").read_text())["services"]
INSTALL = "helm install braid packaging/kubernetes/chart --set 'config.transaction\\.state\\.log\\.num\\.partitions=3'"
UPGRADE = "helm upgrade braid packaging/kubernetes/chart --reset-then-reuse-values"
ROLL_OUT = "kubectl rollout status statefulset/braid"
CANNOT_LOG_IN = "the broker cannot log in to the other brokers"
SHOP_LOGIN = ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=SCRAM-SHA-512", "-X", "sasl.username=shop", "-X", "sasl.password=shop-secret"]


def eventually(condition, what):
    return wait_until(condition, what, WAIT_SECONDS, poll_seconds=0.3)


def setUpModule():
    programs = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="braid-")))
    etcd_releases.link_image_programs(programs)
    os.environ["PATH"] = f"{programs}:{os.environ['PATH']}"


class WithRecords(unittest.TestCase):
    """The topic `orders`, written with acks=all."""

    def setUp(self):
        self.network = self.enterContext(ContainerNetwork())
        self.written, self.client = [], []

    def kcat(self, *arguments, text=""):
        command = ["kcat", "-t", "orders", *self.client, *arguments]
        ended = subprocess.run(command, input=text, capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def write(self):
        """A transaction also needs the requests that brokers send to each other."""
        records = [f"{number}:{number}" for number in range(len(self.written), len(self.written) + 10)]
        self.kcat("-P", "-K", ":", "-m", "60", "-X", f"transactional.id=id-{len(self.written)}", text="\n".join(records))
        self.written += records

    def expect_records(self):
        eventually(lambda: sorted(self.kcat("-C", "-e", "-K", ":").split()) == sorted(self.written), "every record, exactly once")


class Installed(WithRecords):
    def setUp(self):
        super().setUp()
        self.cluster = Kubernetes(self.network)

    def install(self, options=""):
        self.cluster.run(f"{INSTALL} {options}; {ROLL_OUT}")
        servers = ",".join(f"{pod.name}.braid-brokers.shop.svc" for pod in self.cluster.members("braid"))
        self.client += ["-b", servers]
        create = f"kubectl exec braid-0 -- braid topic create orders --partitions 3 --config retention.ms=123456789 --bootstrap-server {servers}"
        self.cluster.run(create)

    def install_with_sasl(self, options=""):
        self.cluster.write_secret("braid-admin", {"username": "admin", "password": "first\n"})
        self.client += SHOP_LOGIN
        self.install(f"--set 'sasl.secretName=braid-admin,config.super\\.users=User:shop' {options}")
        self.cluster.run("echo shop-secret | kubectl exec --stdin braid-0 -- braid user create shop --password-file -")
        eventually(lambda: all(self.can_log_in("shop", "shop-secret", pod) for pod in self.cluster.members("braid")), "the new user")
        self.write()

    def can_log_in(self, user, password, pod=None):
        address = (pod or self.cluster.pods["braid-0"]).address
        login = ["-X", f"sasl.username={user}", "-X", f"sasl.password={password}"]
        return subprocess.run(["kcat", "-L", "-m", "3", "-b", address, *SHOP_LOGIN, *login], capture_output=True, check=False).returncode == 0

    def reasons(self, name):
        status, body = self.cluster.pods[name].probe("readinessProbe")
        return json.loads(body)["reasons"] if status else ["no response"]


class Passwords(Installed):
    def setUp(self):
        super().setUp()
        self.cluster.on_change = self.write

    def change_as_in_the_guide(self):
        self.cluster.run(GUIDE["change-a-password-2"])
        self.assertTrue(self.can_log_in("admin", (self.network.folder / "new.password").read_text().strip()))
        self.assertFalse(self.can_log_in("admin", "first"))
        self.cluster.run(GUIDE["change-a-password"] + "kubectl exec braid-0 -- braid cluster describe")
        self.expect_records()

    def test_a_changed_secret_stops_no_writes_and_can_be_stored(self):
        self.install_with_sasl("--set external.type=NodePort")
        self.cluster.write_secret("braid-admin", {"username": "root", "password": 'se"c\\ond'})
        self.cluster.run(GUIDE["change-a-password"])
        self.assertFalse(self.can_log_in("root", 'se"c\\ond'))
        self.cluster.on_change = lambda: None
        self.cluster.run(GUIDE["change-a-password-3"])
        self.assertIn("shop", self.cluster.run("kubectl exec braid-0 -- braid user list"))
        self.write()
        self.expect_records()

    def test_an_installation_of_0_5_0_is_upgraded_and_then_changes_its_passwords(self):
        self.cluster.chart, self.cluster.program = helm_chart.chart_of_0_5_0(self.network.folder), released_program(helm_chart.RELEASE_0_5_0)
        self.install_with_sasl()
        self.cluster.chart, self.cluster.program = helm_chart.CHART, PROGRAM

        # With a password that the old brokers do not know, the update stops at the first broker.
        self.cluster.write_secret("braid-admin", {"password": "too-early"})
        self.cluster.run(f"{UPGRADE}; kubectl delete pod/braid-2")
        eventually(lambda: self.reasons("braid-2") == [CANNOT_LOG_IN], "the upgraded broker to catch up, and to stay unready")
        self.assertEqual(self.reasons("braid-0") + self.reasons("braid-1"), [])
        self.cluster.write_secret("braid-admin", {"password": "first"})
        self.cluster.run("kubectl delete pod/braid-2")
        self.cluster.await_ready(self.cluster.pods["braid-2"])

        self.cluster.run(f"kubectl exec braid-0 -- braid cluster elect; {ROLL_OUT}")
        self.change_as_in_the_guide()

    def test_an_upgrade_that_forgets_sasl_stops_at_the_first_broker(self):
        self.install_with_sasl()
        self.cluster.run("helm upgrade braid packaging/kubernetes/chart; kubectl delete pod/braid-2")
        eventually(lambda: CANNOT_LOG_IN in self.reasons("braid-2"), "the restarted broker to be unready")
        for name in ("braid-0", "braid-1"):
            self.network.containers[name].logged("cannot log in to a broker")
            self.assertEqual(self.reasons(name), [])


class Maintenance(Installed):
    def test_one_broker_is_repaired_while_the_others_serve(self):
        self.install()
        self.write()
        others = [self.cluster.pods[name].started_at for name in ("braid-0", "braid-2")]
        enter, repair, leave = GUIDE["maintenance-mode"].partition("kubectl exec braid-1 -- braid inspect rebuild /var/lib/kafka/data\n")
        with self.assertRaisesRegex(AssertionError, "stop|lock|running"):
            self.cluster.run(repair)
        self.cluster.run(enter + repair)
        pod = self.cluster.pods["braid-1"]
        eventually(lambda: self.reasons(pod.name) == ["the broker is in maintenance"], "the pod to report its maintenance")
        self.assertEqual([pod.probe(kind)[0] for kind in ("startupProbe", "livenessProbe", "readinessProbe") * 2], [200, 200, 503] * 2)
        self.write()
        self.cluster.run(leave)
        self.assertEqual([self.cluster.pods[name].started_at for name in ("braid-0", "braid-2")], others)
        self.expect_records()

    def test_lost_volumes_of_etcd_are_filled_from_a_broker(self):
        self.install_with_sasl("--set external.type=NodePort")
        for member in self.cluster.members("braid-etcd"):
            self.network.containers[member.name].wipe()
        self.cluster.run(GUIDE["back-up-and-restore-etcd-2"] + GUIDE["back-up-and-restore-etcd-3"] + GUIDE["back-up-and-restore-etcd-5"])
        self.write()
        self.expect_records()

    def test_a_backup_of_etcd_restores_topics_and_users(self):
        self.install_with_sasl()
        self.cluster.run(GUIDE["back-up-and-restore-etcd"] + GUIDE["back-up-and-restore-etcd-2"])
        self.cluster.delete(self.cluster.members("braid"), with_claims=True)
        self.cluster.run(GUIDE["back-up-and-restore-etcd-4"] + GUIDE["back-up-and-restore-etcd-5"])
        self.assertTrue(self.can_log_in("shop", "shop-secret"))
        self.assertIn("123456789", self.cluster.run("kubectl exec braid-0 -- braid config list --topic orders"))
        self.written = []
        self.write()
        self.expect_records()

    def test_a_truncated_backup_leaves_the_data_alone(self):
        self.cluster.run(f"{INSTALL} --set replicas=1,etcd.replicas=1; {ROLL_OUT}; kubectl exec braid-etcd-0 -- etcdctl put key kept")
        self.cluster.run(GUIDE["back-up-and-restore-etcd"] + """
            head -c 10000 etcd.db | kubectl exec --stdin braid-etcd-0 -- sh -c 'cat >/var/lib/etcd/data.restore'; kubectl delete pod/braid-etcd-0""")
        member = self.network.containers["braid-etcd-0"]
        self.assertEqual(member.wait(), 1)
        self.assertIn("cannot restore /var/lib/etcd/data.restore", member.log())
        self.assertEqual(self.cluster.run("""kubectl delete pod/braid-etcd-0; kubectl rollout status statefulset/braid-etcd
                                             kubectl exec braid-etcd-0 -- etcdctl get key"""), "key\nkept\n")


class CachingDns(Installed):
    def longest_outage_while_etcd_rolls(self):
        """The most consecutive seconds in which a broker has no etcd."""
        done, longest = threading.Event(), [0]

        def sample():
            seconds = 0
            while not done.wait(1):
                pages = [Page(http_get(pod.address, 9404, "/metrics")[1]) for pod in self.cluster.members("braid")]
                seconds = 0 if all(page.sum("braid_metadata_available") == 1 for page in pages) else seconds + 1
                longest[0] = max(longest[0], seconds)

        self.cluster.dns_cache_seconds = 30
        sampler = threading.Thread(target=sample)
        sampler.start()
        try:
            self.cluster.run("kubectl rollout restart statefulset/braid-etcd; kubectl rollout status statefulset/braid-etcd")
            self.assertTrue(sampler.is_alive())
            for pod in self.cluster.members("braid-etcd"):
                eventually(lambda pod=pod: socket.gethostbyname(f"{pod.name}.braid-etcd") == pod.address, "DNS to have the new address")
        finally:
            done.set()
            sampler.join()
        return longest[0]

    def test_the_brokers_keep_etcd_while_three_members_roll(self):
        self.install()
        self.assertLess(self.longest_outage_while_etcd_rolls(), 5, "an election may take a few seconds")

    def test_the_brokers_find_a_single_member_at_once(self):
        self.install("--set etcd.replicas=1")
        self.assertLess(self.longest_outage_while_etcd_rolls(), 15)


class Compose(WithRecords):
    BROKERS = ("broker-1", "broker-2", "broker-3")

    def setUp(self):
        super().setUp()
        for name in ("etcd", *self.BROKERS):
            service = SERVICES[name]
            environment = {**service.get("environment", {}), "PATH": self.network.path_with_braid(PROGRAM), "KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS": "3"}
            self.network.add(name, [name], service.get("command", [self.localize("/etc/kafka/docker/run")]), environment)
        self.client += ["-b", "broker-1:19092"]
        self.shell("docker compose up --detach; docker compose exec -T broker-1 braid topic create orders --config retention.ms=123456789 -b broker-1:19092")
        self.write()

    def localize(self, word):
        return word.replace("/etc/kafka/docker/run", str(helm_chart.ROOT / "packaging/docker-run"))

    def start(self, *names):
        for name in names:
            container = self.network.containers[name]
            container.create_volumes(volume.partition(":")[2] for volume in SERVICES[name]["volumes"])
            if not container.running:
                container.start(wait=False)
        for name in names:
            eventually(lambda name=name: http_get(name, *((2379, "/health") if name == "etcd" else (9404, "/readyz")))[0] == 200, name)

    def carry_out(self, words, _standard_input):
        match [word for word in words if word != "-T"]:
            case ["docker", "compose", "up", "--detach"]:
                self.start("etcd")
                self.start(*self.BROKERS)
            case ["docker", "compose", "stop", *names]:
                for name in names:
                    self.network.containers[name].stop()
            case ["docker", "compose", "exec", name, *command]:
                return self.network.containers[name].exec_command(command)
            case ["docker", "compose", "run", "--rm", name, *command]:
                self.start(*SERVICES[name].get("depends_on", []))
                self.network.containers[name].create_volumes(volume.partition(":")[2] for volume in SERVICES[name]["volumes"])
                return self.network.containers[name].exec_command(list(map(self.localize, command)))
            case _:
                self.fail(f"the test does not know `{' '.join(words)}`")
        return None

    def shell(self, script):
        return guide_shell.run(script, self.carry_out, self.network.folder)

    def test_a_damaged_etcd_is_filled_from_a_broker(self):
        self.network.containers["etcd"].kill()
        (self.network.folder / "etcd/etcd/data/member/snap/db").write_text("damaged")
        self.shell(COMPOSE_GUIDE["backing-up-etcd-under-compose-2"])
        self.write()
        self.expect_records()

    def test_a_backup_of_etcd_restores_the_topics(self):
        self.shell(COMPOSE_GUIDE["backing-up-etcd-under-compose"])
        for container in self.network.containers.values():
            container.wipe()
        self.shell("mv etcd.db whole.db; head -c 10000 whole.db >etcd.db")
        with self.assertRaises(AssertionError):
            self.shell(COMPOSE_GUIDE["backing-up-etcd-under-compose-3"])
        self.assertFalse(any(container.running for container in self.network.containers.values()), "a truncated backup starts nothing")
        self.shell("mv whole.db etcd.db")
        self.shell(COMPOSE_GUIDE["backing-up-etcd-under-compose-3"])
        self.assertIn("123456789", self.shell("docker compose exec -T broker-1 braid config list --topic orders -b broker-1:19092"))
        self.written = []
        self.write()
        self.expect_records()


if __name__ == "__main__":
    try:
        if not debian_root.can_mount() or not all(map(shutil.which, ("ip", "kcat", "nc", "openssl"))):
            raise NotRun("this test needs root, iproute2, kcat, netcat-openbsd and openssl")
        helm_chart.program("helm")  # the tests have no route to a registry
    except NotRun as reason:
        print(reason)
        sys.exit(77)
    etcd_releases.exit_unless_available(etcd_releases.IMAGE_MINORS)
    unittest.main()
