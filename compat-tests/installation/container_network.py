"""Runs the processes of a Compose file or a manifest with their own settings, each with the address, name and /var/lib that a container has.

This process moves to a network namespace without a route to the outside, so the servers may listen on all addresses. It needs root.
"""

import contextlib
import ctypes
import http.client
import pathlib
import subprocess
import sys
import tempfile

from harness.server_process import TIMEOUT_SECONDS, ServerProcess

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
SUBNET = "10.0.0"
LOG_LINES_ON_FAILURE = 20


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def http_get(host, port, target):
    """The status and the body; status 0 if nothing responds."""
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(host, port, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("GET", target)
        response = connection.getresponse()
        return response.status, response.read().decode()
    return 0, ""


class Container(ServerProcess):
    def __init__(self, directory, arguments):
        super().__init__(directory)
        self.arguments = arguments

    def command(self):
        return ["ip", "netns", "exec", self.directory.name, "sh", "-c", 'mount --bind "$0" /var/lib && exec "$@"', str(self.directory), *self.arguments]

    def is_started(self):
        return True  # the tests wait for the probes that the files define


class ContainerNetwork:
    def __init__(self):
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "cannot create namespaces")
        self._temporary = tempfile.TemporaryDirectory(prefix="braid-containers-")
        self.folder = pathlib.Path(self._temporary.name)
        self.containers = {}
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n")
        shell(f"""mount --make-rprivate /; mount -t tmpfs tmpfs /run; mount --bind {self.folder}/hosts /etc/hosts
                  ip link set lo up; ip link add switch type bridge; ip address add {SUBNET}.1/24 dev switch; ip link set switch up""")

    def add(self, name, host_names, arguments, environment, volumes=()):
        """`volumes` are paths below /var/lib. Like a new ext4 file system, each holds lost+found."""
        number = len(self.containers) + 2
        with (self.folder / "hosts").open("a") as hosts:
            print(f"{SUBNET}.{number}", *host_names, file=hosts)
        shell(f"""ip netns add {name}; ip link add port{number} type veth peer name eth0 netns {name}; ip link set port{number} master switch up
                  ip -n {name} address add {SUBNET}.{number}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up""")
        (self.folder / name).mkdir()
        for volume in volumes:
            (self.folder / name / pathlib.Path(volume).relative_to("/var/lib") / "lost+found").mkdir(parents=True)
        self.containers[name] = Container(self.folder / name, arguments)
        self.containers[name].environment = {**environment, "TMPDIR": "/no/such/folder"}

    def start(self):
        for container in self.containers.values():
            container.start()

    def __enter__(self):
        return self

    def __exit__(self, _type, error, _traceback):
        for name, container in self.containers.items():
            container.close()
            if error:
                print(f"--- {name}", *container.log().splitlines()[-LOG_LINES_ON_FAILURE:], sep="\n", file=sys.stderr)
        shell("umount /etc/hosts /run --lazy")
        self._temporary.cleanup()
