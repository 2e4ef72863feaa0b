"""Runs the processes of a Compose file or a manifest with their own settings, each with the address, name and /var/lib that a container has.

This process moves to a network namespace without a route to the outside, so the servers may listen on all addresses. It needs root.
"""

import contextlib
import ctypes
import http.client
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import threading

from harness.server_process import TIMEOUT_SECONDS, ServerProcess, clean_environment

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
        return self._inside(self.arguments)

    def exec_command(self, arguments):
        """The command line that runs another program with this container's network, volumes and variables."""
        own = clean_environment(self.environment)
        changed = [f"{name}={value}" for name, value in own.items() if os.environ.get(name) != value]
        return ["env", *(f"--unset={name}" for name in os.environ if name not in own), *changed, *self._inside(arguments)]

    def _inside(self, arguments):
        return ["ip", "netns", "exec", self.directory.name, "sh", "-c", 'mount --bind "$0" /var/lib && exec "$@"', str(self.directory), *arguments]

    def create_volumes(self, paths):
        """They are below /var/lib. Like a new ext4 file system, each holds lost+found."""
        self.directory.mkdir(exist_ok=True)
        for path in paths:
            (self.directory / pathlib.Path(path).relative_to("/var/lib") / "lost+found").mkdir(parents=True, exist_ok=True)

    def is_started(self):
        return True  # the tests wait for the probes that the files define


class ContainerNetwork:
    def __init__(self):
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "cannot create namespaces")
        self._temporary = tempfile.TemporaryDirectory(prefix="braid-containers-")
        self.folder = pathlib.Path(self._temporary.name)
        self.containers = {}
        self.cleanup = contextlib.ExitStack()  # runs before the containers end
        self._numbers = itertools.count(2)
        self._hosts, self._hosts_lock = {"localhost": ["127.0.0.1"]}, threading.Lock()
        (self.folder / "hosts").write_text("127.0.0.1 localhost\n")
        shell(f"""mount --make-rprivate /; mount -t tmpfs tmpfs /run; mount --bind {self.folder}/hosts /etc/hosts
                  ip link set lo up; ip link add switch type bridge; ip address add {SUBNET}.1/24 dev switch; ip link set switch up""")

    def add(self, name, host_names, arguments, environment, volumes=()):
        """Returns the container's address."""
        number = next(self._numbers)
        self.resolve({host: [f"{SUBNET}.{number}"] for host in host_names})
        shell(f"""ip netns add {name}; ip link add port{number} type veth peer name eth0 netns {name}; ip link set port{number} master switch up
                  ip -n {name} address add {SUBNET}.{number}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up""")
        self.containers[name] = Container(self.folder / name, arguments)
        self.containers[name].environment = {**environment, "TMPDIR": "/no/such/folder"}
        self.containers[name].create_volumes(volumes)
        return f"{SUBNET}.{number}"

    def move(self, name):
        """Gives a container a new address, and returns it. Nothing responds at the old one, to which its names still resolve."""
        address = f"{SUBNET}.{next(self._numbers)}"
        shell(f"ip -n {name} -4 address flush dev eth0; ip -n {name} address add {address}/24 dev eth0")
        return address

    def add_own_address(self):
        """Returns a further address of this process."""
        address = f"{SUBNET}.{next(self._numbers)}"
        shell(f"ip address add {address}/32 dev switch")
        return address

    def resolve(self, addresses_by_name):
        """The file is overwritten without being truncated, so that no lookup finds it empty."""
        with self._hosts_lock, (self.folder / "hosts").open("r+b", buffering=0) as hosts:
            self._hosts |= addresses_by_name
            text = "".join(f"{address} {name}\n" for name, addresses in self._hosts.items() for address in addresses)
            hosts.write(text.encode().ljust(os.fstat(hosts.fileno()).st_size, b"\n"))

    def path_with_braid(self, program):
        """A PATH in which `braid` is this program."""
        target = pathlib.Path(program).resolve()
        link = self.folder / "programs" / target.relative_to("/") / "braid"
        if not link.exists():
            link.parent.mkdir(parents=True)
            link.symlink_to(target)
        return f"{link.parent}:{os.environ['PATH']}"

    def start(self):
        for container in self.containers.values():
            container.start()

    def __enter__(self):
        return self

    def __exit__(self, _type, error, _traceback):
        self.cleanup.close()
        for name, container in self.containers.items():
            container.close()
            if error:
                print(f"--- {name}", *container.log().splitlines()[-LOG_LINES_ON_FAILURE:], sep="\n", file=sys.stderr)
        shell("umount /etc/hosts /run --lazy")
        self._temporary.cleanup()
