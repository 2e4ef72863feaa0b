"""DescribeLogDirs and AlterReplicaLogDirs, and a broker with several data directories."""

import pathlib
import re
from collections.abc import Iterable

from harness.partition_sweeps import own_partitions
from harness.schema_client import Fields, call
from harness.server_process import ServerProcess, wait_until

Name = tuple[str, int]


def joined(directories: Iterable[pathlib.Path]) -> str:
    return ",".join(map(str, directories))


def describe(port: int) -> dict[pathlib.Path, Fields]:
    return {pathlib.Path(each["log_dir"]): each for each in call(port, "describe_log_dirs", 5, {"topics": own_partitions(port)})["results"]}


def replicas(port: int, future: bool = False) -> dict[Name, pathlib.Path]:
    """The directory of each replica that is online, or of each future replica."""
    return {(topic["name"], partition["partition_index"]): path for path, each in describe(port).items()
            for topic in each["topics"] for partition in topic["partitions"] if partition["is_future_key"] == future}


def begin_move(port: int, name: Name, directory: pathlib.Path) -> int:
    request = {"dirs": [{"path": str(directory), "topics": [{"name": name[0], "partitions": [name[1]]}]}]}
    return int(call(port, "alter_replica_log_dirs", 2, request)["results"][0]["partitions"][0]["error_code"])


def move(port: int, name: Name, directory: pathlib.Path) -> None:
    error = begin_move(port, name, directory)
    assert error == 0, f"moving {name}: error {error}"
    wait_until(lambda: replicas(port).get(name) == directory and name not in replicas(port, future=True), f"{name} to be in {directory}")


def await_state(port: int, directory: pathlib.Path, online: bool) -> None:
    wait_until(lambda: (describe(port)[directory]["error_code"] == 0) == online, f"{directory} to be {'online' if online else 'offline'}")


def missing_id(broker: ServerProcess) -> str:
    """The id that the broker's log suggests for log.dirs.lost."""
    return str(re.findall(r"log\.dirs\.lost=([\w-]{22})", broker.logged("log.dirs.lost=")[0])[0])
