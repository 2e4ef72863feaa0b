"""The Helm chart's values, and its changes against a real API server and controllers without a node. It runs in `./dev full chart`."""

import functools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import yaml

import debian_root
import helm_chart
from container_network import SUBNET, ContainerNetwork, http_get
from harness.broker import PROGRAM
from harness.fetched import NotRun, conda_prefix
from harness.server_process import wait_until
from helm_chart import CHART, ROOT, render

MANIFEST = CHART.with_name("braid.yaml")
WAIT_SECONDS = 300
GUIDE = helm_chart.guide_blocks("sh")
HELM_3 = "kubernetes-helm=3.19.0"
PROMETHEUS = "prometheus=2.34.0"  # Debian's build cannot discover targets in Kubernetes
BROKER_POD, ETCD_POD = "StatefulSet/braid spec template spec", "StatefulSet/braid-etcd spec template spec"
BROKER, ETCD = f"{BROKER_POD} containers braid", f"{ETCD_POD} containers etcd"
TOLERATIONS = [{"key": "dedicated", "operator": "Exists"}]
AFFINITY = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "host", "labelSelector": {}}]}}
NODE_PORT, LOAD_BALANCER = {"external.type": "NodePort"}, {"external.type": "LoadBalancer", "external.host": "kafka-{id}.example"}
EXTRA_VOLUME = {"extraVolumes": [{"name": "token", "csi": {"driver": "example.com"}}], "extraVolumeMounts": [{"name": "token", "mountPath": "/token"}]}
# Values, a place in the rendered objects, and what must be there.
EFFECTS = [
    ({"fullnameOverride": "queue"}, "StatefulSet/queue-etcd spec serviceName", "queue-etcd"),
    ({"replicas": 5}, "StatefulSet/braid spec replicas", 5),
    ({"replicas": 2}, f"{BROKER} env KAFKA_MIN_INSYNC_REPLICAS value", "1"),
    ({"replicas": 1, "etcd.replicas": 0}, f"{BROKER} env KAFKA_CLUSTER_ETCD_ENDPOINTS", None),
    ({"image.registry": "", "image.name": "own", "image.tag": "7"}, f"{BROKER} image", "own:7"),
    ({"image.pullSecrets": ["pull"]}, f"{ETCD_POD} imagePullSecrets", [{"name": "pull"}]),
    ({"image.pullPolicy": "Never"}, f"{ETCD} imagePullPolicy", "Never"),
    ({"image.pullPolicy": "Always", "rackLabel": "zone"}, f"{BROKER_POD} initContainers rack imagePullPolicy", "Always"),
    ({"image.pullPolicy": "Always"}, f"{BROKER} imagePullPolicy", "Always"),
    ({"image.pullPolicy": "Always"}, "Pod/braid-test spec containers test imagePullPolicy", "Always"),
    (EXTRA_VOLUME, f"{BROKER_POD} volumes token csi driver", "example.com"),
    ({**EXTRA_VOLUME, "rackLabel": "zone", "tls.secretName": "tls"}, f"{BROKER} volumeMounts token mountPath", "/token"),
    ({"serviceAccount.annotations": {"role": "bucket"}}, "ServiceAccount/braid metadata annotations role", "bucket"),
    ({"serviceAccount.name": "own"}, "ServiceAccount/own kind", "ServiceAccount"),
    ({"serviceAccount.create": False}, f"{BROKER_POD} serviceAccountName", "default"),
    ({"serviceAccount.create": False, "serviceAccount.name": "braid", "rackLabel": "zone"}, "ServiceAccount/braid", None),
    ({"podLabels": {"team": "shop"}}, "StatefulSet/braid spec template metadata labels", {"app.kubernetes.io/name": "braid", "team": "shop"}),
    ({"priorityClassName": "high"}, f"{BROKER_POD} priorityClassName", "high"),
    ({"maintenance.enabled": True}, "ConfigMap/braid-maintenance data BRAID_MAINTENANCE", "all"),
    ({"maintenance.enabled": True, "maintenance.brokers": [0, 2]}, "ConfigMap/braid-maintenance data BRAID_MAINTENANCE", "0,2"),
    ({"sasl.secretName": "admin"}, f"{BROKER} env KAFKA_INTER_BROKER_USER_ENABLE value", "true"),
    ({"sasl.secretName": "admin", "sasl.recovery": True}, f"{BROKER} env KAFKA_SASL_ENABLED_MECHANISMS value", "SCRAM-SHA-512,PLAIN"),
    ({"etcd.dnsCacheSeconds": 0}, f"{ETCD} readinessProbe initialDelaySeconds", 5),
    ({"etcd.podLabels": {"team": "shop"}}, "StatefulSet/braid-etcd spec template metadata labels team", "shop"),
    ({"etcd.podAnnotations": {"mesh": "off"}}, "StatefulSet/braid-etcd spec template metadata annotations mesh", "off"),
    ({"etcd.priorityClassName": "higher"}, f"{ETCD_POD} priorityClassName", "higher"),
    ({"config": {"min.insync.replicas": 3}}, f"{BROKER} env KAFKA_MIN_INSYNC_REPLICAS value", "3"),
    ({"extraEnv": [{"name": "TZ", "value": "UTC"}]}, f"{BROKER} env TZ value", "UTC"),
    ({"extraSecrets": ["s3"]}, f"{BROKER} volumeMounts secret-0 mountPath", "/etc/braid/secrets/s3"),
    ({"storage.layout": "shared-log"}, f"{BROKER} env KAFKA_STORAGE_LAYOUT value", "shared-log"),
    ({"storage.className": "fast"}, "StatefulSet/braid spec volumeClaimTemplates 0 spec storageClassName", "fast"),
    ({"storage.size": "1Ti"}, "StatefulSet/braid spec volumeClaimTemplates 0 spec resources requests storage", "1Ti"),
    ({"resources": {"limits": {"cpu": 4}}}, f"{BROKER} resources limits", {"cpu": 4, "memory": "2Gi"}),
    ({"terminationGracePeriodSeconds": 90}, f"{BROKER_POD} terminationGracePeriodSeconds", 90),
    ({"podAnnotations": {"team": "shop"}}, "StatefulSet/braid spec template metadata annotations team", "shop"),
    ({"nodeSelector": {"pool": "a"}}, f"{BROKER_POD} nodeSelector pool", "a"),
    ({"tolerations": TOLERATIONS}, f"{BROKER_POD} tolerations", TOLERATIONS),
    ({"affinity": AFFINITY}, f"{BROKER_POD} affinity", AFFINITY),
    ({"rackLabel": "example.com/row"}, f"{BROKER_POD} topologySpreadConstraints 0 topologyKey", "example.com/row"),
    ({"podSecurityContext": {"runAsUser": None}}, f"{ETCD_POD} securityContext runAsUser", None),
    ({"tls.secretName": "tls"}, f"{BROKER} env KAFKA_LISTENERS value", "SSL://:9092"),
    ({"sasl.secretName": "admin"}, f"{BROKER} env KAFKA_LISTENERS value", "SASL_PLAINTEXT://:9092"),
    ({**NODE_PORT, "external.firstNodePort": 31000}, "Service/braid-external-2 spec ports external nodePort", 31002),
    ({**NODE_PORT, "external.host": "kafka.example"}, "Service/braid-external-0 spec externalTrafficPolicy", "Cluster"),
    ({**LOAD_BALANCER, "external.annotations": {"dns": "kafka-{id}"}}, "Service/braid-external-1 metadata annotations dns", "kafka-1"),
    ({**LOAD_BALANCER, "external.loadBalancerSourceRanges": ["192.0.2.0/24"]}, "Service/braid-external-1 spec loadBalancerSourceRanges", ["192.0.2.0/24"]),
    ({"etcd.endpoints": ["http://a:1"]}, "StatefulSet/braid-etcd", None),
    ({"etcd.endpoints": ["https://a:1"], "etcd.tlsSecretName": "client"}, f"{BROKER_POD} volumes secret-0 secret secretName", "client"),
    ({"etcd.replicas": 1}, f"{ETCD} command -1", "--initial-cluster=braid-etcd-0=http://braid-etcd-0.braid-etcd:2380"),
    ({"image.registry": "own.example/team", "etcd.image.name": "etcd", "etcd.image.tag": "9"}, f"{ETCD} image", "own.example/team/etcd:9"),
    ({"etcd.storage.className": "fast"}, "StatefulSet/braid-etcd spec volumeClaimTemplates 0 spec storageClassName", "fast"),
    ({"etcd.storage.size": "9Gi"}, "StatefulSet/braid-etcd spec volumeClaimTemplates 0 spec resources requests storage", "9Gi"),
    ({"etcd.resources": {"limits": {"memory": "1Gi"}}}, f"{ETCD} resources limits memory", "1Gi"),
    ({"etcd.nodeSelector": {"pool": "b"}}, f"{ETCD_POD} nodeSelector pool", "b"),
    ({"etcd.tolerations": TOLERATIONS}, f"{ETCD_POD} tolerations", TOLERATIONS),
    ({"etcd.affinity": AFFINITY}, f"{ETCD_POD} affinity", AFFINITY),
    ({"monitoring.serviceMonitor": True, "monitoring.labels": {"release": "stack"}}, "ServiceMonitor/braid metadata labels release", "stack"),
    ({"monitoring.serviceMonitor": True, "monitoring.alerts": True}, "PrometheusRule/braid spec groups braid rules 0 alert", "BraidNotScraped"),
    ({"monitoring.serviceMonitor": True, "monitoring.summary": True}, "ServiceMonitor/braid spec endpoints 0 params", {"detail": ["summary"]}),
    ({"monitoring.dashboard": True}, "ConfigMap/braid-dashboard metadata labels grafana_dashboard", "1"),
]
# Values, and a part of the message that refuses them.
REFUSALS = [
    ({"replicaCount": 3}, "replicaCount"),
    ({"storage.storageClass": "fast"}, "storageClass"),
    ({"tls.secret": "tls"}, "secret"),
    ({"replicas": 0}, "/replicas"),
    ({"storage.layout": "kafka"}, "/storage/layout"),
    ({"storage.layout": "hybrid", "config": {"storage.layout": "partition"}}, "config cannot have storage.layout"),
    ({"storage.size": "100GB"}, "/storage/size"),
    ({"etcd.replicas": 2}, "/etcd/replicas"),
    ({"etcd.endpoints": ["etcd:2379"]}, "/etcd/endpoints"),
    ({"external.type": "Ingress"}, "/external/type"),
    ({**NODE_PORT, "external.host": "kafka.example:9094"}, "/external/host"),
    ({"config": {"num": {"partitions": 6}}}, "/config/num"),
    ({"config": {"KAFKA_NUM_PARTITIONS": 6}}, "KAFKA_NUM_PARTITIONS"),
    ({"config": {"log.retention.ms": 2**63 - 1}}, "/config/log.retention.ms"),
    ({"config": {"listeners": "SSL://:1"}}, "config cannot have listeners"),
    ({"rackLabel": "zone", "config": {"broker.rack": "a"}}, "config cannot have broker.rack"),
    ({"etcd.replicas": 0}, "several brokers need etcd"),
    ({"etcd.tlsSecretName": "client"}, "needs etcd.endpoints"),
    ({"external.type": "LoadBalancer", "external.host": "kafka.example"}, "its own name"),
    ({**NODE_PORT, "external.loadBalancerSourceRanges": ["192.0.2.0/24"]}, "needs external.type=LoadBalancer"),
    ({"external.host": "kafka.example"}, "need external.type"),
    ({"config": {"default.replication.factor": "4"}}, "above replicas"),
    ({"monitoring.labels": {"release": "stack"}}, "monitoring.labels needs"),
    ({"monitoring.alerts": True}, "needs monitoring.serviceMonitor"),
    ({"enabled": False}, "condition: braid.enabled"),
    ({"image.pullPolicy": "never"}, "/image/pullPolicy"),
    ({"serviceAccount.create": False, "serviceAccount.annotations": {"role": "bucket"}}, "needs serviceAccount.create"),
    ({"etcd.podLabels": {"app.kubernetes.io/name": "own"}}, "podLabels cannot have"),
    ({"extraVolumes": [{"name": "data", "emptyDir": {}}]}, "which the chart uses"),
    ({"extraVolumeMounts": EXTRA_VOLUME["extraVolumeMounts"]}, "not in extraVolumes"),
    ({"maintenance.enabled": True, "maintenance.brokers": [3]}, "the highest is 2"),
    ({"sasl.recovery": True}, "needs sasl.secretName"),
    ({"sasl.secretName": "admin", "sasl.recovery": True, "config": {"sasl.enabled.mechanisms": "PLAIN"}}, "your PLAIN users"),
]
EVERYTHING = {**LOAD_BALANCER, "tls.secretName": "tls", "sasl.secretName": "admin", "rackLabel": "zone", "extraSecrets": ["s3", "tls"], "affinity": AFFINITY,
              "tolerations": TOLERATIONS, "image.pullSecrets": ["pull"], "monitoring": {"serviceMonitor": True, "alerts": True, "dashboard": True},
              **EXTRA_VOLUME, "podLabels": {"team": "shop"}, "serviceAccount.annotations": {"role": "bucket"}, "image.pullPolicy": "Always"}


def nested(flat):
    values = {}
    for path, value in flat.items():
        *parents, key = path.split(".")
        functools.reduce(lambda inner, parent: inner.setdefault(parent, {}), parents, values)[key] = value
    return values


def find(objects, place):
    """A step into a list is an index or the name of an item. The result is None if a step is missing."""
    first, *steps = place.split()
    found = objects.get(tuple(first.split("/")))
    for step in steps:
        if isinstance(found, list):
            found = found[int(step)] if step.lstrip("-").isdigit() else next((each for each in found if each["name"] == step), None)
        else:
            found = (found or {}).get(step)
    return found


def value_names(schema, definitions, prefix=""):
    for name, each in schema["properties"].items():
        each = definitions[each["$ref"].rpartition("/")[2]] if "$ref" in each else each
        yield from value_names(each, definitions, f"{prefix}{name}.") if "properties" in each and name != "resources" else [prefix + name]


def shell(script, text=""):
    """Raises AssertionError with the output of a failed script."""
    ended = subprocess.run(["bash", "-ec", f"set -o pipefail; {script}"], input=text, cwd=ROOT, capture_output=True, text=True,
                           timeout=WAIT_SECONDS, check=False)
    assert ended.returncode == 0, f"{script}: {ended.stdout}{ended.stderr}"
    return ended.stdout


def job_of(monitor):
    """What the Prometheus Operator makes of the fields of a ServiceMonitor that the chart uses."""
    def service_label(name: str) -> str:
        return "__meta_kubernetes_service_label_" + re.sub(r"\W", "_", name)

    endpoint, = monitor["endpoints"]
    kept = {service_label(name): value for name, value in monitor["selector"]["matchLabels"].items()}
    kept["__meta_kubernetes_endpoint_port_name"] = endpoint["port"]
    copied = [("__meta_kubernetes_namespace", "namespace"), (service_label(monitor["jobLabel"]), "job"),
              *((each["sourceLabels"][0], each["targetLabel"]) for each in endpoint["relabelings"])]
    return {"job_name": "serviceMonitor", "kubernetes_sd_configs": [{"role": "endpoints"}],
            "relabel_configs": [*({"source_labels": [label], "regex": value, "action": "keep"} for label, value in kept.items()),
                                *({"source_labels": [source], "target_label": target} for source, target in copied)]}


def firing_alerts(host):
    status, body = http_get(host, 9090, "/api/v1/alerts")
    alerts = json.loads(body)["data"]["alerts"] if status == 200 else []
    return {(each["labels"]["alertname"], each["labels"].get("instance")) for each in alerts if each["state"] == "firing"}


def install_programs():
    folders = {str(helm_chart.program(name).parent) for name in ("helm", "kubectl", "kube-apiserver")}
    os.environ["PATH"] = os.pathsep.join([*folders, str(pathlib.Path(PROGRAM).resolve().parent), os.environ["PATH"]])


class Values(unittest.TestCase):
    def test_the_manifest_is_the_rendered_default(self):
        self.assertEqual(MANIFEST.read_text(), shell("packaging/kubernetes/render"))

    def test_the_chart_and_the_guide_have_the_programs_version(self):
        chart, version = yaml.safe_load((CHART / "Chart.yaml").read_text()), shell("./dev version").strip()
        self.assertEqual({chart["version"], chart["appVersion"], *re.findall(r"/braid:([\d.]+)", helm_chart.GUIDE.read_text())}, {version})

    def test_the_packaged_chart_passes_lint_and_has_the_alerts(self):
        with tempfile.TemporaryDirectory() as folder:
            shell(f"helm package {CHART} --destination {folder} && helm lint --strict {folder}/*.tgz")
            self.assertIn("BraidPodsMissing", shell(f"helm template {folder}/*.tgz --values -", yaml.dump(nested(EVERYTHING))))

    def test_a_copy_of_the_chart_is_a_conditional_dependency(self):
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(CHART, f"{folder}/charts/braid", symlinks=True)
            dependency = {"name": "braid", "version": "*", "condition": "braid.enabled"}
            pathlib.Path(folder, "Chart.yaml").write_text(yaml.dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [dependency]}))
            for enabled in (True, False):
                values = {"global": {"team": "shop"}, "braid": nested({**EVERYTHING, "enabled": enabled})}
                objects = helm_chart.by_kind_and_name(shell(f"helm template shop {folder} --namespace shop --values -", yaml.dump(values)))
                self.assertEqual(objects, render(nested(EVERYTHING), release="shop") if enabled else {})

    def test_racks_do_not_change_the_brokers_account(self):
        for account, expected in (({}, "braid"), ({"name": "own"}, "own"), ({"create": False}, "default"), ({"create": False, "name": "own"}, "own")):
            without, with_racks = (render({"serviceAccount": account, "rackLabel": label}) for label in ("", "zone"))
            self.assertEqual({find(without, f"{BROKER_POD} serviceAccountName"), find(with_racks, f"{BROKER_POD} serviceAccountName"),
                              find(with_racks, "ClusterRoleBinding/braid.shop subjects 0 name")}, {expected})

    def test_the_local_cluster_runs_the_images_that_it_was_given(self):
        *builds, load, install = helm_chart.guide_blocks("sh", with_docker=True)["on-kind-or-minikube"].splitlines()
        objects = helm_chart.by_kind_and_name(shell(install.replace("helm install", "helm template")))
        images = [find(objects, f"{container} image") for container in (BROKER, ETCD)]
        self.assertEqual(([build.split()[3] for build in builds], load.split()[3:]), (images, images))

    def test_every_value_acts(self):
        default = render({})
        for values, place, expected in EFFECTS:
            with self.subTest(values):
                self.assertEqual(find(render(nested(values)), place), expected)
                self.assertNotEqual(find(default, place), expected)
        schema = json.loads((CHART / "values.schema.json").read_text())
        self.assertEqual({name for values, _, _ in EFFECTS for name in values}, set(value_names(schema, schema["definitions"])) - {"global", "enabled"})

    def test_bad_values_are_refused(self):
        for values, message in REFUSALS:
            with self.subTest(values), self.assertRaisesRegex(ValueError, message):
                render(nested(values))
        with self.assertRaisesRegex(ValueError, "another release name"):
            render({}, release="x" * 42)

    def test_another_release_shares_no_name_and_selects_only_itself(self):
        objects = render(nested(EVERYTHING), release="bank")
        self.assertEqual([name for _, name in objects if not name.startswith("bank-braid")], [])
        text = json.dumps(list(objects.values()))
        self.assertEqual(re.findall(r"""app.kubernetes.io/name": "braid|(?<![\w-])braid-(?:etcd|brokers)(?!:)|=\\+"braid""", text), [])
        expressions = [rule["expr"] for rule in find(objects, "PrometheusRule/bank-braid spec groups braid rules")]
        dashboard = json.loads(find(objects, "ConfigMap/bank-braid-dashboard data bank-braid.shop.json"))
        expressions += [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
        self.assertEqual([each for each in expressions if not each.count("{") == each.count('namespace="shop"') > 0], [])

    def test_adding_a_broker_restarts_no_other(self):
        three, four = (find(render(nested({**EVERYTHING, "replicas": count})), "StatefulSet/braid spec template") for count in (3, 4))
        self.assertEqual(three, four)

    def configuration_of_broker_2(self, values, host_address="192.0.2.1", option="--print-config"):
        """What the image's entry script and the broker make of the pod's variables."""
        fields = {"metadata.name": "braid-2", "metadata.namespace": "shop", "metadata.labels['apps.kubernetes.io/pod-index']": "2",
                  "status.hostIP": host_address}
        environment = {"PATH": os.environ["PATH"]}
        with tempfile.TemporaryDirectory() as secrets:
            pathlib.Path(secrets, "admin").mkdir()
            for key in ("username", "password"):
                pathlib.Path(secrets, "admin", key).write_text(f'the "{key}",]\\\n')
            for variable in find(render(nested(values)), f"{BROKER} env"):
                text = variable["value"] if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
                text = re.sub(r"\$\$|\$\((\w+)\)", lambda found: environment[found[1]] if found[1] else "$", text)
                environment[variable["name"]] = text.replace("/etc/braid/secrets", secrets)
            ended = subprocess.run([ROOT / "packaging/docker-run", option], env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def test_settings_reach_the_broker_unchanged(self):
        config = {"log.retention.bytes": 10**12, "log.retention.ms": str(2**63 - 1), "auto.create.topics.enable": False, "num.partitions": 6,
                  "log.cleaner.min.cleanable.ratio": 0.25, "cluster.etcd.prefix": '/a: "b" #$$(POD_NAME)',
                  "listener.name.sasl_plaintext.scram-sha-512.connections.max.reauth.ms": 60000}
        printed = self.configuration_of_broker_2({"config": config, "sasl.secretName": "admin"})
        for key, value in config.items():
            self.assertIn(f"{key}\t{'false' if value is False else value}\t", printed)

    def test_the_secret_may_contain_quotes_and_backslashes(self):
        self.configuration_of_broker_2({"sasl.secretName": "admin", "sasl.recovery": True}, option="--check-config")

    def test_the_brokers_stay_super_users_when_others_are_added(self):
        variables = find(render(nested({"sasl.secretName": "admin", "config": {"super.users": "User:eve"}})), f"{BROKER} env KAFKA_SUPER_USERS value")
        self.assertEqual(variables, "User:$${dir:/etc/braid/secrets/admin:username};User:__broker;User:eve")

    def test_the_brokers_keep_their_login_when_mechanisms_and_users_are_added(self):
        users = "SCRAM-SHA-256=[name=a,password=same],SCRAM-SHA-256=[name=b,password=same]"
        values = {"sasl.secretName": "admin", "config": {"sasl.enabled.mechanisms": "SCRAM-SHA-256", "sasl.scram.bootstrap.users": users}}
        self.assertIn("sasl.enabled.mechanisms\tSCRAM-SHA-512,SCRAM-SHA-256\t", self.configuration_of_broker_2(values))
        self.assertRegex(find(render(nested(values)), f"{BROKER} env KAFKA_SASL_SCRAM_BOOTSTRAP_USERS value"), rf"admin:password.*\],{re.escape(users)}$")

    def test_each_broker_advertises_its_own_external_address(self):
        for values, host_address, expected in ((NODE_PORT, "2001:db8::1", "[2001:db8::1]:30094"), (LOAD_BALANCER, "", "kafka-2.example:9094"),
                                               ({**NODE_PORT, "external.host": "kafka.example"}, "", "kafka.example:30094")):
            self.assertIn(f"PLAINTEXT://braid-2.braid-brokers.shop.svc:9092,EXTERNAL://{expected}", self.configuration_of_broker_2(values, host_address))

    def test_every_command_of_the_guide_has_a_test(self):
        in_guest = re.findall(r"(?m)^ +guide (\S+)", (helm_chart.SCRIPTS / "run").read_text())
        operations = re.findall(r'GUIDE\["(.*?)"]', pathlib.Path(__file__).with_name("chart_operations_test.py").read_text())
        self.assertEqual(set(GUIDE) - set(in_guest) - set(operations), {"enlarge-the-volumes", "monitoring", "a-cloud-role"})


class WithApiServer(unittest.TestCase):
    """The pods stay Pending, so the guide's commands run without those that wait for them."""

    @classmethod
    def setUpClass(cls):
        cls.helm_3 = conda_prefix(HELM_3) / "bin/helm"
        cls.prometheus = conda_prefix(PROMETHEUS) / "bin/prometheus"
        cls.network = cls.enterClassContext(ContainerNetwork())
        folder = cls.network.folder
        os.environ.update(KUBECONFIG=f"{folder}/kubeconfig", KUBECACHEDIR=f"{folder}/cache", REGISTRY="own.example", NO_PROXY="*")
        script = subprocess.Popen([helm_chart.SCRIPTS / "control_plane"], cwd=folder, stdout=subprocess.DEVNULL, start_new_session=True)
        cls.addClassCleanup(os.killpg, script.pid, signal.SIGKILL)
        assert script.wait(WAIT_SECONDS) == 0

    def setUp(self):
        self.namespace = name = self._testMethodName.replace("_", "-")[:60].rstrip("-")
        shell(f"kubectl create namespace {name}; kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted;"
              f"kubectl config set-context --current --namespace {name}")

    def live(self, kinds):
        return {(each["kind"], each["metadata"]["name"]): each for each in json.loads(shell(f"kubectl get {kinds} --output json"))["items"]}

    def identities(self, kinds="statefulset,service,pvc,pdb,networkpolicy"):
        return {key: each["metadata"]["uid"] for key, each in self.live(kinds).items()}

    def await_pods(self, count):
        wait_until(lambda: len(self.live("pod")) == count, f"{count} pods", WAIT_SECONDS, poll_seconds=1)

    def expect_upgrade_in_place(self, commands):
        shell("kubectl apply --filename -", helm_chart.manifest_of_0_4_0())
        self.await_pods(6)
        before = self.identities()
        shell(re.sub(r"kubectl rollout status.*", "", commands))
        after = self.identities()
        del after["Service", "braid-etcd-client"]
        self.assertEqual(after, before)
        self.assertNotIn(":3.4", find(self.live("statefulset"), f"{ETCD} image"))

    def expect_helm_in_control(self, helm):
        self.assertRegex(find(self.live("statefulset"), f"{BROKER} image"), "^own.example/")
        shell(f"{helm} upgrade braid {CHART} --reset-then-reuse-values --set replicas=4,terminationGracePeriodSeconds=90")
        self.await_pods(7)
        shell(f"{helm} uninstall braid")
        self.assertEqual([kind for kind, _ in self.identities()], ["PersistentVolumeClaim"] * 7)

    def test_the_manifest_upgrades_that_of_0_4_0(self):
        self.expect_upgrade_in_place(f"kubectl apply --filename {MANIFEST}")

    def test_helm_4_adopts_the_manifest_of_0_4_0(self):
        self.expect_upgrade_in_place(GUIDE["from-the-manifest-to-helm"])
        self.expect_helm_in_control("helm")

    def test_helm_3_adopts_the_manifest_of_0_4_0(self):
        self.expect_upgrade_in_place(GUIDE["from-the-manifest-to-helm"].replace("helm ", f"{self.helm_3} ").replace(" --server-side=false", ""))
        self.expect_helm_in_control(self.helm_3)

    def test_all_options_together_are_accepted(self):
        shell(f"helm install braid {CHART} --values -", yaml.dump(nested(EVERYTHING)))
        self.await_pods(6)
        shell("helm get hooks braid | kubectl create --validate=strict --filename -")

    def test_an_upgrade_from_0_5_0_does_not_silently_take_a_cloud_role_away(self):
        old = helm_chart.chart_of_0_5_0(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        shell(f"helm install braid {old} --set sasl.secretName=admin")
        self.await_pods(6)
        before = self.identities()
        shell("kubectl annotate serviceaccount/default role=bucket")
        with self.assertRaisesRegex(AssertionError, "would lose the annotations"):
            shell(f"helm upgrade braid {CHART} --reset-then-reuse-values")
        shell(f"helm upgrade braid {CHART} --reuse-values --set serviceAccount.create=false")
        self.assertEqual(find(self.live("statefulset"), f"{BROKER_POD} serviceAccountName"), "default")
        self.assertLessEqual(before.items(), self.identities().items())

    def test_the_guide_gives_the_brokers_a_cloud_role(self):
        shell(f"helm install braid {CHART}; ROLE_ARN=arn:aws:iam::111122223333:role/braid\n{GUIDE['a-cloud-role']}")
        annotations = find(self.live("serviceaccount"), "ServiceAccount/braid metadata annotations")
        self.assertEqual(annotations["eks.amazonaws.com/role-arn"], "arn:aws:iam::111122223333:role/braid")

    def test_maintenance_restarts_no_pod_by_itself(self):
        shell(f"helm install braid {CHART}")
        lines = (GUIDE["maintenance-mode"] + GUIDE["back-up-and-restore-etcd-2"] + GUIDE["back-up-and-restore-etcd-5"]).splitlines()
        for upgrade, expected in zip((line for line in lines if line.startswith("helm ")), ("1", None, "all", None), strict=True):
            shell(upgrade)
            live = self.live("configmap,statefulset")
            self.assertEqual(find(live, "ConfigMap/braid-maintenance data BRAID_MAINTENANCE"), expected)
            self.assertEqual(find(live, "StatefulSet/braid metadata generation"), 1)

    def test_the_volumes_grow_while_the_pods_stay(self):
        for index in range(3):
            shell("kubectl create --filename -", yaml.dump({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"disk-{index}"}, "spec": {
                "claimRef": {"namespace": self.namespace, "name": f"data-braid-{index}"},  # or the pending claim of an earlier test may take it
                "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local", "hostPath": {"path": "/unused"}}}))
        self.addCleanup(shell, "kubectl delete pv --all --wait=false")
        shell(f"helm install braid {CHART} --set etcd.storage.className=other")
        self.await_pods(6)
        shell("kubectl wait --for=jsonpath={.status.phase}=Bound pvc --selector app.kubernetes.io/name=braid --timeout=4m")
        before = self.identities("pod,pvc")
        shell(GUIDE["enlarge-the-volumes"])
        wait_until(lambda: find(self.live("pod"), "Pod/braid-2 metadata ownerReferences"), "the adoption of the pods", WAIT_SECONDS, poll_seconds=1)
        self.assertEqual(self.identities("pod,pvc"), before)
        self.assertEqual([claim["spec"]["resources"]["requests"]["storage"] for claim in self.live("pvc").values()], ["200Gi"] * 3 + ["8Gi"] * 3)

    def start_prometheus(self, name, job, rules):
        """Its alerts have no delay."""
        folder = self.network.folder
        job["kubernetes_sd_configs"][0] |= {"kubeconfig_file": os.environ["KUBECONFIG"], "namespaces": {"names": [self.namespace]}}
        for rule in rules["groups"][0]["rules"]:
            rule.pop("for", None)
        (folder / f"{name}_rules.yml").write_text(yaml.dump(rules))
        (folder / f"{name}.yml").write_text(yaml.dump({"global": {"scrape_interval": "3s", "evaluation_interval": "1s"},
                                                       "rule_files": [f"{name}_rules.yml"], "scrape_configs": [job]}))
        self.network.add(name, [name], [str(self.prometheus), f"--config.file={folder}/{name}.yml", "--storage.tsdb.path=/var/lib"], {})
        shell(f"ip -n {name} route add default via {SUBNET}.1")
        self.network.containers[name].start()
        self.addCleanup(self.network.containers[name].kill)

    def test_alerts_fire_for_a_pending_pod_and_a_stopped_broker(self):
        """A real broker stands behind the first pod, whose address the test reports in place of a node. The second pod stays Pending."""
        shell(f"helm install braid {CHART} --set replicas=2,etcd.replicas=1")
        shell(GUIDE["monitoring"])
        self.await_pods(3)
        self.network.add("broker", ["broker"], [PROGRAM, "serve", "--override=log.dirs=/var/lib/data", "--override=http.listener=0.0.0.0:9404",
                                                "--override=advertised.listeners=PLAINTEXT://broker:9092"], {})
        self.network.containers["broker"].start()
        shell("kubectl create --validate=false --filename -", "---\n{apiVersion: v1, kind: Binding, metadata: {name: braid-0}, target: {name: absent}}")
        status = {"status": {"phase": "Running", "podIP": socket.gethostbyname("broker")}}
        shell(f"kubectl patch pod/braid-0 --subresource=status --patch '{json.dumps(status)}'")
        objects = self.live("servicemonitor,prometheusrule")
        self.start_prometheus("chart", job_of(find(objects, "ServiceMonitor/braid spec")), find(objects, "PrometheusRule/braid spec"))
        self.start_prometheus("guide", yaml.safe_load(helm_chart.guide_blocks("yaml")["monitoring"])["scrape_configs"][0],
                              yaml.safe_load((CHART / "monitoring/alerts.yml").read_text()))

        missing, down = ("BraidPodsMissing", None), ("BraidBrokerDown", "braid-0")
        wait_until(lambda: firing_alerts("chart") == {missing}, "the alert for the Pending pod alone", WAIT_SECONDS, poll_seconds=1)
        self.network.containers["broker"].kill()
        wait_until(lambda: firing_alerts("chart") == {missing, down} and firing_alerts("guide") == {down}, "the alerts for the broker", WAIT_SECONDS,
                   poll_seconds=1)

    def test_changes_that_would_break_etcd_are_refused(self):
        upgrade = f"helm upgrade braid {CHART} --reset-then-reuse-values --set "
        shell(f"helm install braid {CHART} --set replicas=1,etcd.replicas=0")
        with self.assertRaisesRegex(AssertionError, "must join etcd before any other"):
            shell(upgrade + "replicas=3,etcd.replicas=3")
        shell(upgrade + "etcd.replicas=3")
        for change in ("etcd.replicas=5", "etcd.replicas=0", "etcd.endpoints={http://other:2379}"):
            with self.assertRaisesRegex(AssertionError, "the bundled etcd has 3 members"):
                shell(upgrade + change)
        shell(upgrade + "replicas=3")

    def test_an_upgrade_that_forgets_the_brokers_or_their_etcd_is_refused(self):
        upgrade = f"helm upgrade braid {CHART} --set "
        etcd = "etcd.endpoints={http://other:2379}"
        shell(f"helm install braid {CHART} --set replicas=5,{etcd}")
        for values, message in ((etcd, "several of the 5 brokers"), ("replicas=5", "keep etcd.endpoints"),
                                ("replicas=1,etcd.replicas=0", "keep etcd.endpoints")):
            with self.assertRaisesRegex(AssertionError, message):
                shell(upgrade + values)
        shell(f"{upgrade}replicas=4,{etcd},'config.num\\.partitions=6'")
        shell(f"{upgrade}'config.num\\.partitions=null' --reset-then-reuse-values")
        self.assertIsNone(find(self.live("statefulset"), f"{BROKER} env KAFKA_NUM_PARTITIONS"))


if __name__ == "__main__":
    try:
        if not debian_root.can_mount():
            raise NotRun("this test needs root")
        install_programs()
        conda_prefix(HELM_3)
        conda_prefix(PROMETHEUS)
    except NotRun as reason:
        print(reason)
        sys.exit(77)
    unittest.main()
