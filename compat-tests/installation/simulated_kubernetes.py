"""Runs the containers of rendered objects in a ContainerNetwork, and carries out the kubectl and helm commands of the manual.

It imitates StatefulSets, Services, Secrets and ConfigMaps. A rolling update happens during `kubectl rollout status`, and a restarted pod gets a new address.
"""

import contextlib
import pathlib
import random
import re
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

import yaml

import guide_shell
import helm_chart
from container_network import ContainerNetwork, http_get
from harness.broker import PROGRAM
from harness.server_process import LOG_CHARACTERS_ON_FAILURE, TIMEOUT_SECONDS, wait_until

NAMESPACE = "shop"
WAIT_SECONDS = 2 * TIMEOUT_SECONDS


def copy_bytes(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def forward(client: socket.socket, backends: list[str], port: int) -> None:
    with client, contextlib.suppress(OSError, IndexError), socket.create_connection((random.choice(backends), port)) as server:
        threading.Thread(target=copy_bytes, args=(server, client), daemon=True).start()
        copy_bytes(client, server)


def serve_cluster_ip(listener: socket.socket, backends: Callable[[], list[str]]) -> None:
    """Like kube-proxy, it gives each connection to a random pod, even if that does not listen yet. It ends with its listener."""
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=forward, args=(listener.accept()[0], backends(), listener.getsockname()[1]), daemon=True).start()


class Pod:
    def __init__(self, owner: str, index: int) -> None:
        self.name, self.owner, self.index = f"{owner}-{index}", owner, index
        self.template: dict[str, Any] = {}
        self.address = ""
        self.started_at = 0.0

    @property
    def container(self) -> Any:
        return self.template["spec"]["containers"][0]

    def probe(self, kind: str) -> tuple[int, str]:
        """The response to a probe such as readinessProbe."""
        request = self.container[kind]["httpGet"]
        port = next(each["containerPort"] for each in self.container["ports"] if each["name"] == request["port"])
        response: tuple[int, str] = http_get(self.address, port, request["path"])
        return response

    def passes_probes(self) -> bool:
        return all(self.probe(kind)[0] == 200 for kind in self.container if kind.endswith("Probe"))


class Kubernetes:
    """`chart` and `program` are the chart that helm reads and the broker in the image. `on_change` is called after each stop and start of a rolling update.

    With `dns_cache_seconds`, DNS returns a pod's old address for that long, and rolling updates keep the delays of their StatefulSet.
    """

    def __init__(self, network: ContainerNetwork) -> None:
        self.network, self.chart, self.program = network, helm_chart.CHART, PROGRAM
        self.on_change: Callable[[], object] = lambda: None
        self.dns_cache_seconds = 0
        self.objects: helm_chart.Objects = {}
        self.pods: dict[str, Pod] = {}
        self._published: dict[str, str] = {}  # each pod's address in DNS
        self._cluster_ips: dict[str, str] = {}
        self._settings: list[str] = []
        self._own_config_maps: dict[str, dict[str, str]] = {}
        self._files = network.folder / "etc"  # the pods' /etc/braid

    def run(self, script: str) -> str:
        return guide_shell.run(script, self._carry_out, self.network.folder)

    def write_secret(self, name: str, data: dict[str, str]) -> None:
        (self._files / "secrets" / name).mkdir(parents=True, exist_ok=True)
        for key, value in data.items():
            (self._files / "secrets" / name / key).write_text(value)

    def apply(self, objects: helm_chart.Objects) -> None:
        self.objects = objects
        if client := objects.get(("ConfigMap", "braid-client")):
            (self._files / "client").mkdir(parents=True, exist_ok=True)
            (self._files / "client/client.properties").write_text(self._localize(client["data"]["client.properties"]))
        new = [pod for (kind, name), each in objects.items() if kind == "StatefulSet" for index in range(each["spec"]["replicas"])
               if (pod := Pod(name, index)).name not in self.pods]
        for pod in new:
            pod.template = objects["StatefulSet", pod.owner]["spec"]["template"]
            self.pods[pod.name] = pod
            pod.address = self.network.add(pod.name, [], [], {})
            self._published[pod.name] = pod.address
        self._update_services()
        for pod in new:
            self._start(pod)

    def members(self, owner: str) -> list[Pod]:
        return [pod for pod in self.pods.values() if pod.owner == owner]

    def delete(self, pods: list[Pod], with_claims: bool = False) -> None:
        """Their StatefulSet replaces them."""
        containers = [self.network.containers[pod.name] for pod in pods]
        running = [container for container in containers if container.running]
        for container in running:
            container.signal()
        for container in running:
            assert container.wait() == 0 or "etcd" in container.directory.name, container.log()  # etcd ends by the signal
        for pod, container in zip(pods, containers, strict=True):
            pod.address = self.network.move(pod.name)
            if with_claims:
                container.wipe()
            self._publish_later(pod)
        for pod in pods:
            self._start(pod)

    def await_ready(self, pod: Pod) -> None:
        spec = self.objects["StatefulSet", pod.owner]["spec"]
        if self.dns_cache_seconds:
            time.sleep(max(0, pod.started_at + pod.container["readinessProbe"].get("initialDelaySeconds", 0) - time.monotonic()))
        self._await_probes(pod)
        if self.dns_cache_seconds:
            time.sleep(spec.get("minReadySeconds", 0))

    def roll_out(self, owner: str) -> None:
        for pod in reversed(self.members(owner)):
            if pod.template != self.objects["StatefulSet", owner]["spec"]["template"]:
                self.delete([pod])
                self.on_change()
                self.await_ready(pod)
                self.on_change()
        for pod in self.members(owner):
            self._await_probes(pod)

    def _await_probes(self, pod: Pod) -> None:
        try:
            wait_until(pod.passes_probes, f"the probes of {pod.name}", WAIT_SECONDS, poll_seconds=0.3)
        except AssertionError as timeout:
            log = self.network.containers[pod.name].log()[-LOG_CHARACTERS_ON_FAILURE:]
            raise AssertionError(f"{timeout}: {pod.probe('readinessProbe')}\n{log}") from None

    def _localize(self, text: str) -> str:
        return text.replace("/etc/braid", str(self._files)).replace("/etc/kafka/docker/run", str(helm_chart.ROOT / "packaging/docker-run"))

    def _start(self, pod: Pod) -> None:
        pod.template, pod.started_at = self.objects["StatefulSet", pod.owner]["spec"]["template"], time.monotonic()
        environment = {"PATH": self.network.path_with_braid(self.program)}
        for source in pod.container.get("envFrom", []):
            name = source["configMapRef"]["name"]
            environment |= self._own_config_maps.get(name) or self.objects.get(("ConfigMap", name), {}).get("data", {})

        def expand(text: str) -> str:
            return self._localize(re.sub(r"\$\$|\$\((\w+)\)", lambda found: environment[found[1]] if found[1] else "$", text))

        fields = {"metadata.name": pod.name, "metadata.namespace": NAMESPACE, "metadata.labels['apps.kubernetes.io/pod-index']": str(pod.index),
                  "status.hostIP": pod.address}
        for variable in pod.container["env"]:
            environment[variable["name"]] = expand(variable["value"]) if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        container = self.network.containers[pod.name]
        container.create_volumes(mount["mountPath"] for mount in pod.container["volumeMounts"] if mount["name"] == "data")
        container.arguments = [expand(word) for word in pod.container.get("command", ["/etc/kafka/docker/run"])]
        container.environment = {"TMPDIR": container.environment["TMPDIR"], **environment}
        container.start(wait=False)

    def _selected(self, selector: dict[str, str]) -> list[Pod]:
        return [pod for pod in self.pods.values() if selector.items() <= pod.template["metadata"]["labels"].items()]

    def _publish_later(self, pod: Pod) -> None:
        def publish(address: str) -> None:
            self._published[pod.name] = address
            self._update_services()

        if not self.dns_cache_seconds:
            publish(pod.address)
            return
        timer = threading.Timer(self.dns_cache_seconds, publish, [pod.address])
        self.network.cleanup.callback(timer.cancel)
        timer.start()

    def _update_services(self) -> None:
        names: dict[str, list[str]] = {}
        for name, spec in ((name, each["spec"]) for (kind, name), each in self.objects.items() if kind == "Service" and "type" not in each["spec"]):
            assert spec["publishNotReadyAddresses"], f"{name} would leave out pods that others must reach"
            if spec.get("clusterIP") == "None":
                addresses = {f"{pod.name}.{name}": [self._published[pod.name]] for pod in self._selected(spec["selector"])}
                names |= addresses | {name: [address for address, in addresses.values()]}
            else:
                names[name] = [self._cluster_ips.get(name) or self._open_cluster_ip(name, spec)]
        self.network.resolve(names | {f"{name}.{NAMESPACE}.svc": addresses for name, addresses in names.items()})

    def _open_cluster_ip(self, name: str, spec: Any) -> str:
        address = self._cluster_ips[name] = self.network.add_own_address()
        for port in spec["ports"]:
            listener = self.network.cleanup.enter_context(socket.create_server((address, port["port"])))
            self.network.cleanup.callback(listener.shutdown, socket.SHUT_RDWR)
            threading.Thread(target=serve_cluster_ip, args=(listener, lambda: [pod.address for pod in self._selected(spec["selector"])]), daemon=True).start()
        return address

    def _render(self, options: list[str]) -> None:
        self._settings = (self._settings if "--reset-then-reuse-values" in options else []) + [word for word in options if word != "--reset-then-reuse-values"]
        command = [helm_chart.program("helm"), "template", "braid", self.chart, "--namespace", NAMESPACE, *self._settings]
        self.apply(helm_chart.by_kind_and_name(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout))

    def _carry_out(self, words: list[str], standard_input: pathlib.Path) -> list[str] | None:
        match words:
            case ["helm", "install" | "upgrade", "braid", "packaging/kubernetes/chart", *options]:
                self._render(options)
            case ["kubectl", "exec", "--stdin", pod, "--", *command] | ["kubectl", "exec", pod, "--", *command]:
                return self.network.containers[pod].exec_command([self._localize(word) for word in command])
            case ["kubectl", "rollout", "status", name]:
                self.roll_out(name.removeprefix("statefulset/"))
            case ["kubectl", "rollout", "restart", name]:
                for member in self.members(name.removeprefix("statefulset/")):
                    member.template = {**member.template, "outdated": True}
            case ["kubectl", "patch", secret, "--patch-file", "/dev/stdin"]:
                self.write_secret(secret.removeprefix("secret/"), yaml.safe_load(standard_input.read_text())["stringData"])
            case ["kubectl", "create", "configmap", name, literal]:
                key, value = literal.removeprefix("--from-literal=").split("=")
                self._own_config_maps[name] = {key: value}
            case ["kubectl", "delete", "configmap", name]:
                del self._own_config_maps[name]
            case ["kubectl", "delete", "pod" | "pvc,pod" as kinds, "--selector", selector]:
                label, value = selector.split("=")
                self.delete(self._selected({label: value}), with_claims="pvc" in kinds)
            case ["kubectl", "delete", *claims, pod] if pod.startswith("pod/") and claims in ([], [f"pvc/data-{pod[4:]}"]):
                self.delete([self.pods[pod[4:]]], with_claims=bool(claims))
            case _:
                raise AssertionError(f"the test does not know `{' '.join(words)}`")
        return None
