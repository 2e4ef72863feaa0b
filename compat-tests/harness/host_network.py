"""Hosts in network namespaces on one switch, with a DNS server and links that can be cut. It needs root."""

import ctypes
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterable, Sequence

from harness.name_server import NameServer
from harness.network import Host, Network, Node

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
SUBNET = "10.0.0"
OWN_ADDRESS = f"{SUBNET}.1"
SYSTEM_FILES = {"hosts": "127.0.0.1 localhost\n", "nsswitch.conf": "hosts: files dns\n", "resolv.conf": f"nameserver {OWN_ADDRESS}\n"}


def missing_requirement() -> str | None:
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode != 0:
        return "network namespaces need root"
    return None if shutil.which("ip") and shutil.which("iptables") else "ip or iptables is missing: apt-get install iproute2 iptables"


def _shell(script: str, prefix: Sequence[str] = ()) -> None:
    subprocess.run([*prefix, "sh", "-ec", script], check=True)


class HostNetwork(Network):
    """Moves the calling thread, for good, to the switch's namespace, which has no route to the outside."""

    is_partitionable = True

    def __init__(self, directory: pathlib.Path) -> None:
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "cannot create namespaces")
        self._directory = directory
        self.hosts: list[Host] = []
        _shell(f"""mount --make-rprivate /; ip link set lo up
                   ip link add switch type bridge; ip address add {OWN_ADDRESS}/24 dev switch; ip link set switch up""")
        for name, text in SYSTEM_FILES.items():
            (directory / name).write_text(text)
            _shell(f"mount --bind {directory / name} /etc/{name}")
        self.dns = NameServer(OWN_ADDRESS)

    def add(self, name: str, node: Node | None = None) -> Host:
        number = len(self.hosts) + 2
        host = Host(node, f"{name}.test", f"{SUBNET}.{number}", self._directory / f"namespace-{number}")
        # A bridge takes the lowest MAC address of its ports, so rising ones keep it from changing.
        _shell(f"""touch {host.namespace}; unshare --net={host.namespace} true
                   ip link add port{number} address 02:00:00:00:00:{number:02x} type veth peer name eth0 netns {host.namespace}
                   ip link set port{number} master switch up""")
        _shell(f"ip address add {host.address}/24 dev eth0; ip link set eth0 up; ip link set lo up", host.prefix)
        self.hosts.append(host)
        self.dns.addresses[host.name] = host.address
        return host

    def separate(self, one_side: Iterable[Node], other_side: Iterable[Node]) -> None:
        ones, others = ([host for host in self.hosts if host.node in side] for side in (set(one_side), set(other_side)))
        for host in ones:
            self.cut(host, others)

    def cut(self, host: Host, others: Sequence[Host], port: int | None = None, share: float = 1) -> None:
        """Silently drops this share of the packets between `host` and the others: of all, or of those of connections to this port on either side."""
        matches = [f"-p tcp --sport {port}", f"-p tcp --dport {port}"] if port else [""]
        if share < 1:
            matches = [f"{match} -m statistic --mode random --probability {share}" for match in matches]
        for receiver, senders in [(host, others), *((other, [host]) for other in others)]:
            addresses = ",".join(sender.address for sender in senders)
            _shell("\n".join(f"iptables -w -A INPUT -s {addresses} {match} -j DROP" for match in matches), receiver.prefix)

    def block(self, caller: Host, callee: Host, port: int) -> None:
        """Silently drops the packets from `caller` to this port of `callee`. Connections in the other direction keep working."""
        _shell(f"iptables -w -A INPUT -s {caller.address} -p tcp --dport {port} -j DROP", callee.prefix)

    def unplug(self, host: Host) -> None:
        """Silently drops all its packets, also those of this process and its children."""
        _shell("iptables -w -A INPUT -j DROP; iptables -w -A OUTPUT -j DROP", host.prefix)

    def heal(self) -> None:
        self.dns.ignored_share = 0
        self.dns.ignored_names.clear()
        for host in self.hosts:
            _shell("iptables -w -F", host.prefix)

    def close(self) -> None:
        self.dns.close()
        mounts = [*(f"/etc/{name}" for name in SYSTEM_FILES), *(str(host.namespace) for host in self.hosts)]
        _shell(f"umount --lazy {' '.join(mounts)}")
