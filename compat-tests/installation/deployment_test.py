"""The Compose file, the Kubernetes manifest, the alert rules and the dashboard. It runs in `./dev full deployment`."""

import json
import math
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

import yaml

import debian_root
import helm_chart
from container_network import ContainerNetwork, http_get
from harness import etcd_releases, fetched
from harness.broker import PROGRAM
from harness.http_pages import Page
from harness.server_process import wait_until
from simulated_kubernetes import Kubernetes

HERE = pathlib.Path(__file__).resolve().parent
PACKAGING = HERE.parents[1] / "packaging"
COMPOSE, MANIFEST = PACKAGING / "compose/compose.yaml", PACKAGING / "kubernetes/braid.yaml"
ALERTS, DASHBOARD = PACKAGING / "monitoring/alerts.yml", PACKAGING / "monitoring/dashboard.json"
SERVICES = yaml.safe_load(COMPOSE.read_text())["services"]
OBJECTS = {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(MANIFEST.read_text())}
RULES = {rule["alert"]: rule["expr"] for group in yaml.safe_load(ALERTS.read_text())["groups"] for rule in group["rules"]}
# The Compose cluster has no mirror, object store or share group. The tests of those features see these metrics.
# Those of kube-state-metrics have only unit tests.
ABSENT_METRICS = ("braid_mirror_", "braid_remote_", "_remotefetch", "braid_schedule_", "braid_share_group_", "kube_statefulset_")
BROKERS = ["broker-1", "broker-2", "broker-3"]
WAIT_SECONDS = 180
# Prints what Grafana's own model keeps of a dashboard.
GRAFANA_MODEL = """
import json, sys
from grafana_foundation_sdk.cog import encoder, plugins
from grafana_foundation_sdk.models.dashboard import Dashboard
plugins.register_default_plugins()
print(encoder.JSONEncoder().encode(Dashboard.from_json(json.load(sys.stdin))))
"""


def output(*command, text=""):
    ended = subprocess.run(command, input=text, capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert ended.returncode == 0, f"{command}: {ended.stdout}{ended.stderr}"
    return ended.stdout


def eventually(condition, what):
    return wait_until(condition, what, WAIT_SECONDS, poll_seconds=0.5)


def leaves(value, path=()):
    if not isinstance(value, dict | list):
        return set() if value is None else {(path, value)}
    return {leaf for key, each in (value.items() if isinstance(value, dict) else enumerate(value)) for leaf in leaves(each, (*path, key))}


def entry_script(network):
    """The image's command, with the program under test as `braid`."""
    return ["env", f"PATH={network.path_with_braid(PROGRAM)}", str(PACKAGING / "docker-run")]


def cluster_view(server):
    return json.loads(output("kcat", "-L", "-J", "-b", server))


def in_sync_counts(server):
    return {len(partition["isrs"]) for topic in cluster_view(server)["topics"] for partition in topic["partitions"]}


def write_records(server):
    output("kcat", "-P", "-b", server, "-t", "orders", "-X", "acks=all", "-X", "enable.idempotence=true", text="record\n" * 10)


def setUpModule():
    """Installs the validators first, because the cluster tests move this process into a network namespace without a route to a registry."""
    programs = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="braid-")))
    etcd_releases.link_image_programs(programs)
    os.environ["PATH"] = f"{programs}:{os.environ['PATH']}"
    with fetched.folder("schemas", HERE / "requirements.txt") as (place, stale):
        Files.tools = place / "environment/bin"
        if stale:
            fetched.run([sys.executable, "-m", "venv", "--clear", place / "environment"])
            fetched.run([Files.tools / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "--only-binary", ":all:",
                         "-r", HERE / "requirements.txt"])


class Files(unittest.TestCase):
    def expect_valid(self, command, file, key):
        """The same file with a misspelt key must be refused."""
        output(*command, file)
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as misspelt:
            print(file.read_text().replace(f"{key}:", f"{key}x:"), file=misspelt, flush=True)
            with self.assertRaisesRegex(AssertionError, f"{key}x"):
                output(*command, misspelt.name)

    def test_the_compose_file_matches_its_schema(self):
        self.expect_valid([self.tools / "check-jsonschema", "--builtin-schema", "vendor.compose-spec"], COMPOSE, "stop_grace_period")

    def test_the_paths_in_the_compose_file_exist(self):
        paths = [volume.partition(":")[0] for service in SERVICES.values() for volume in service["volumes"] if volume.startswith(".")]
        for build in filter(None, (service.get("build") for service in SERVICES.values())):
            paths.append(f"{build}/Dockerfile" if isinstance(build, str) else f"{build['context']}/{build['dockerfile']}")
        self.assertEqual([path for path in paths if not (COMPOSE.parent / path).exists()], [])

    def test_the_manifest_matches_its_schemas(self):
        self.expect_valid([self.tools / "kubernetes-validate", "--strict"], MANIFEST, "minReadySeconds")

    def test_grafanas_model_knows_every_field_of_the_dashboard(self):
        dashboard = {**json.loads(DASHBOARD.read_text()), "misspelt": 1}
        kept = json.loads(output(self.tools / "python", "-c", GRAFANA_MODEL, text=json.dumps(dashboard)))
        self.assertEqual(leaves(dashboard) - leaves(kept), {(("misspelt",), 1)})

    def test_every_alert_passes_a_unit_test(self):
        output("promtool", "check", "config", PACKAGING / "monitoring/prometheus.yml")
        output("promtool", "test", "rules", HERE / "alerts_test.yml")
        self.assertEqual(set(re.findall(r"alertname: (\w+)", (HERE / "alerts_test.yml").read_text())), set(RULES))


def query(expression):
    """The values of the result, without NaN."""
    status, body = http_get("prometheus", 9090, "/api/v1/query?" + urllib.parse.urlencode({"query": expression.replace("$__rate_interval", "1m")}))
    assert status == 200, f"{expression}: {status} {body}"
    return [value for series in json.loads(body)["data"]["result"] if not math.isnan(value := float(series["value"][1]))]


def active_alerts():
    """Pending or firing."""
    return {alert["labels"]["alertname"] for alert in json.loads(http_get("prometheus", 9090, "/api/v1/alerts")[1])["data"]["alerts"]}


class Compose(unittest.TestCase):
    def start(self, network):
        for name in ("etcd", *BROKERS):
            service = SERVICES[name]
            volumes = [volume.partition(":")[2] for volume in service["volumes"]]
            network.add(name, [name], service.get("command") or entry_script(network), service.get("environment", {}), volumes)
        network.add("prometheus", ["prometheus"], ["prometheus", f"--config.file={PACKAGING}/monitoring/prometheus.yml", "--storage.tsdb.path=/var/lib"], {})
        network.start()
        eventually(lambda: all(http_get(name, 9404, "/readyz")[0] == 200 for name in BROKERS), "the brokers")
        eventually(lambda: all(len(cluster_view(f"{name}:19092")["brokers"]) == 3 for name in BROKERS), "the brokers to know each other")
        eventually(lambda: http_get("prometheus", 9090, "/-/ready")[0] == 200, "Prometheus")
        output("ip", "netns", "exec", "etcd", *SERVICES["etcd"]["healthcheck"]["test"][1:])

    def check_published_ports(self):
        published = {port.rpartition(":")[0] for name in BROKERS for port in SERVICES[name]["ports"] if port.endswith(":9092")}
        self.assertEqual({broker["name"] for broker in cluster_view("broker-1:9092")["brokers"]}, published)

    def check_queries(self):
        """Without its threshold, an alert's expression must find series too."""
        expressions = [target["expr"] for panel in json.loads(DASHBOARD.read_text())["panels"] for target in panel.get("targets", [])]
        expressions += [re.sub(r"^absent| (>|==|!=) [\d^]+$", "", expression) for expression in RULES.values()
                        if not any(name in expression for name in ABSENT_METRICS)]
        empty = set(expressions)

        def all_have_data():
            empty.difference_update([expression for expression in empty if query(expression)])
            return not empty

        try:
            eventually(all_have_data, "every query to return data")
        except AssertionError as error:
            self.fail(f"{error}; without data: {sorted(empty)}")
        eventually(lambda: not any(map(query, RULES.values())) and not active_alerts(), "no alert on a healthy cluster")

    def check_detail_parameter(self):
        for target, expected in (("/metrics", set()), ("/metrics?detail=partition", {"partition"})):
            labels = set().union(*Page(http_get("broker-1", 9404, target)[1]).labels.values())
            self.assertEqual(labels & {"partition"}, expected)

    def test_prometheus_monitors_a_loaded_cluster(self):
        with ContainerNetwork() as network:
            self.start(network)
            self.check_published_ports()
            write_records("broker-1:19092")
            output("kcat", "-b", "broker-1:19092", "-G", "billing", "-X", "auto.offset.reset=earliest", "-c", "5", "orders")
            network.add("load", ["load"], [PROGRAM, "bench", "-b", "broker-1:19092", "--mode", "latency", "--rate", "20", "--seconds", "600",
                                           "--partitions", "3", "--replication-factor", "3"], {})
            network.containers["load"].start()
            self.check_queries()
            self.check_detail_parameter()
            network.containers["load"].kill()

            network.containers["broker-3"].kill()
            eventually(lambda: {"BraidBrokerDown", "BraidUnderReplicated"} <= active_alerts(), "the alerts for one failed broker")
            network.containers["broker-2"].kill()
            eventually(lambda: "BraidUnderMinIsr" in active_alerts(), "the alert for two failed brokers")
            network.containers["etcd"].kill()
            eventually(lambda: {"BraidMetadataUnavailable", "BraidControllerCount"} <= active_alerts(), "the alerts for etcd")


class Manifest(unittest.TestCase):
    def test_every_service_reaches_pods_that_are_not_ready(self):
        self.assertEqual([name for (kind, name), each in OBJECTS.items() if kind == "Service" and not each["spec"].get("publishNotReadyAddresses")], [])

    def test_the_manuals_recipe_replaces_an_etcd_member_that_lost_its_volume(self):
        with ContainerNetwork() as network:
            cluster = Kubernetes(network)
            cluster.apply({key: each for key, each in OBJECTS.items() if key != ("StatefulSet", "braid")})
            cluster.roll_out("braid-etcd")
            connected_at = time.monotonic()
            cluster.run("kubectl exec braid-etcd-0 -- etcdctl put key kept")
            lost = network.containers["braid-etcd-1"]
            lost.kill()
            shutil.rmtree(lost.directory / "etcd/data")
            lost.start(wait=False)
            eventually(lambda: not lost.running, "the member to exit")
            self.assertIn("has already been bootstrapped", lost.log())
            # etcd refuses a change of members until the others have been connected for five seconds.
            eventually(lambda: time.monotonic() > connected_at + 6, "etcd to settle")

            cluster.run(helm_chart.guide_blocks("sh", helm_chart.GUIDE.with_name("deployment.md"))["replacing-an-etcd-member"])
            network.containers["braid-etcd-0"].kill()
            eventually(cluster.pods["braid-etcd-1"].passes_probes, "a quorum with the new member")
            self.assertEqual(cluster.run("kubectl exec braid-etcd-1 -- etcdctl get key --command-timeout=60s"), "key\nkept\n")

    def test_the_pods_form_a_cluster_and_survive_a_rolling_restart_and_an_etcd_outage(self):
        with ContainerNetwork() as network:
            cluster = Kubernetes(network)
            cluster.apply(OBJECTS)
            members, brokers = cluster.members("braid-etcd"), cluster.members("braid")
            servers = ",".join(f"{pod.name}.braid-brokers:9092" for pod in brokers)
            for pod in members + brokers:
                cluster.await_ready(pod)
            eventually(lambda: sorted(broker["id"] for broker in cluster_view(servers)["brokers"]) == [0, 1, 2], "three brokers")
            for pod in reversed(brokers):
                write_records(servers)
                self.assertEqual(network.containers[pod.name].stop(), 0)
                write_records(servers)
                network.containers[pod.name].start()
                cluster.await_ready(pod)
            eventually(lambda: in_sync_counts(servers) == {3}, "three in-sync replicas")
            self.assertEqual(output("kcat", "-C", "-e", "-b", servers, "-t", "orders"), "record\n" * 60)

            for pod in members:
                network.containers[pod.name].kill()
            for pod in brokers:
                eventually(lambda pod=pod: Page(http_get(pod.address, 9404, "/metrics")[1]).sum("braid_metadata_available") == 0, "the outage to be noticed")
                self.assertTrue(pod.passes_probes(), pod.name)


if __name__ == "__main__":
    if not debian_root.can_mount() or not all(map(shutil.which, ("prometheus", "promtool", "ip", "kcat"))):
        print("this test needs root, prometheus, iproute2 and kcat")
        sys.exit(77)
    etcd_releases.exit_unless_available(etcd_releases.IMAGE_MINORS)
    unittest.main()
