"""An etcd cluster."""

import base64
import contextlib
import dataclasses
import http.client
import json
import pathlib
import shutil
import ssl
import subprocess
from typing import Any

from harness.network import ETCD, Network
from harness.server_process import TIMEOUT_SECONDS, ServerProcess, clean_environment, wait_until


def restore_tool() -> str:
    """Debian 12's etcd 3.4 has no etcdutl yet, and the etcdctl of 3.6 no longer restores snapshots."""
    return "etcdutl" if shutil.which("etcdutl") else "etcdctl"


@dataclasses.dataclass(frozen=True)
class EtcdTls:
    """PEM files. The certificate must be valid for 127.0.0.1 as a server and as a client. Clients need one from the same authority."""

    authority: str
    certificate: str
    key: str


class EtcdMember(ServerProcess):
    def __init__(self, directory: pathlib.Path, cluster: Etcd, **popen_options: Any) -> None:
        super().__init__(directory, **popen_options)
        self.cluster, self.machine = cluster, cluster.network.add(directory.name, ETCD)
        self.host, self.port = self.machine.address, self.machine.port(2379)
        self.url = f"{cluster.scheme}://{self.host}:{self.port}"
        self.peer_url = f"http://{self.host}:{self.machine.port(2380)}"

    def identity(self) -> list[str]:
        peers = ",".join(f"{member.directory.name}={member.peer_url}" for member in self.cluster.members)
        return [f"--name={self.directory.name}", f"--data-dir={self.directory}", f"--initial-cluster={peers}",
                f"--initial-advertise-peer-urls={self.peer_url}"]

    def command(self) -> list[str]:
        command = ["etcd", *self.identity(), f"--listen-peer-urls={self.peer_url}", f"--listen-client-urls={self.url}", f"--advertise-client-urls={self.url}"]
        if len(self.cluster.members) == 1:  # it elects itself, so the timeout would only delay its start
            command += ["--heartbeat-interval=30", "--election-timeout=150"]
        if tls := self.cluster.tls:
            command += ["--client-cert-auth", f"--trusted-ca-file={tls.authority}", f"--cert-file={tls.certificate}", f"--key-file={tls.key}"]
        return [*self.machine.prefix, *command]

    def call(self, path: str, request: dict[str, Any]) -> dict[str, Any]:
        """A request to the JSON gateway. The response is empty if the member does not give one."""
        connection = http.client.HTTPConnection(self.host, self.port, timeout=5)
        if tls := self.cluster.tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # the default context refuses certificates without optional extensions
            context.load_verify_locations(tls.authority)
            context.load_cert_chain(tls.certificate, tls.key)
            connection = http.client.HTTPSConnection(self.host, self.port, timeout=5, context=context)
        try:
            with contextlib.closing(connection):
                connection.request("POST", "/v3/" + path, json.dumps(request))
                return dict(json.load(connection.getresponse()))
        except (OSError, http.client.HTTPException):
            return {}

    def is_started(self) -> bool:
        return "leader" in self.call("maintenance/status", {})

    def is_leader(self) -> bool:
        status = self.call("maintenance/status", {}) if self.running and not self.paused else {}
        return "leader" in status and bool(status["leader"] == status["header"]["member_id"])


class Etcd:
    """The verbs apply to all members."""

    def __init__(self, directory: pathlib.Path, members: int = 1, tls: EtcdTls | None = None, network: Network | None = None, **popen_options: Any) -> None:
        assert not members or shutil.which("etcd"), "etcd is missing: apt-get install etcd-server"
        self.tls, self.network = tls, network or Network()
        self.scheme = "https" if tls else "http"
        self.members = [EtcdMember(directory / f"etcd-{number}", self, **popen_options) for number in range(1, members + 1)]

    def start(self) -> None:
        stopped = [member for member in self.members if not member.running]
        for member in stopped:
            member.start(wait=False)
        for member in stopped:
            member.await_start()

    def kill(self) -> None:
        for member in self.members:
            member.kill()

    def pause(self) -> None:
        for member in self.members:
            member.pause()

    def resume(self) -> None:
        for member in self.members:
            member.resume()

    def wipe(self) -> None:
        for member in self.members:
            member.wipe()

    def leader(self) -> EtcdMember:
        leaders: list[EtcdMember] = []

        def found() -> bool:
            leaders.extend(member for member in self.members if member.is_leader())
            return bool(leaders)

        wait_until(found, "etcd to have a leader")
        return leaders[0]

    def keys(self, folder: str = "/") -> list[str]:
        """The keys below a prefix that ends in a slash, without it, oldest first."""
        begin, end = (base64.b64encode(key.encode()).decode() for key in (folder, folder[:-1] + "0"))
        response = self.leader().call("kv/range", {"key": begin, "range_end": end, "keys_only": True})
        assert "header" in response, f"etcd responded {response}"
        entries = sorted(response.get("kvs", []), key=lambda entry: int(entry["create_revision"]))
        return [base64.b64decode(entry["key"]).decode().removeprefix(folder) for entry in entries]

    def set_alarm(self, name: str, is_active: bool) -> None:
        """As etcd does by itself, for example with NOSPACE when a member reaches its quota."""
        first = self.members[0]
        request = {"action": "ACTIVATE" if is_active else "DEACTIVATE", "memberID": first.call("maintenance/status", {})["header"]["member_id"], "alarm": name}
        assert "alarms" in first.call("maintenance/alarm", request)

    def back_up(self, file: pathlib.Path) -> None:
        self._run("etcdctl", f"--endpoints={self.leader().url}", "snapshot", "save", str(file))

    def restore(self, file: pathlib.Path) -> None:
        """Replaces all data by a backup, and starts the members."""
        self.wipe()
        for member in self.members:
            self._run(restore_tool(), "snapshot", "restore", str(file), *member.identity())
        self.start()

    @staticmethod
    def _run(*command: str) -> None:
        subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT_SECONDS, env=clean_environment())
