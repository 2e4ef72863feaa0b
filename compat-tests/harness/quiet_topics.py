"""With BRAID_QUIET_TOPICS=N, every broker and cluster of the tests starts beside N topics that have a record, a group and an ACL each.

They are copied from data directories that seed_quiet_topics.py fills once for each build and each choice of STORED_SETTINGS.
"""

import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping

from harness import fetched
from harness.etcd import Etcd

COUNT = int(os.environ.get("BRAID_QUIET_TOPICS") or 0)
PREFIX = "quiet-tenant-"  # of the topics, groups and users
ETCD_BACKUP = "etcd.db"
SEEDING_SECONDS = 1800
# A data directory or etcd keeps what it was created with.
STORED_SETTINGS = ("storage.layout", "commitlog.file.bytes", "cluster.id", "cluster.etcd.prefix", "offsets.topic.num.partitions",
                   "offsets.topic.replication.factor")


def _seeded(program: str, recipe: Mapping[str, object]) -> pathlib.Path:
    text = json.dumps(recipe, sort_keys=True, default=str)
    version = str(os.stat(program).st_mtime_ns)
    with fetched.folder("quiet-topics-" + hashlib.sha256((program + text).encode()).hexdigest()[:12]) as (place, _):
        data, stamp = pathlib.Path(place, "data"), pathlib.Path(place, "version")
        if not stamp.exists() or stamp.read_text() != version:
            stamp.unlink(missing_ok=True)
            # A process of its own has neither this switch nor the network namespace that a test may have entered.
            environment = {**os.environ, "BRAID_QUIET_TOPICS": "", "BRAID_PROGRAM": program, "PYTHONPATH": str(pathlib.Path(__file__).parents[1])}
            subprocess.run([sys.executable, "-B", "-m", "harness.seed_quiet_topics", data, text], env=environment, check=True, timeout=SEEDING_SECONDS)
            stamp.write_text(version)
    return data


def copy_into(program: str, brokers: list[Mapping[str, object]], etcd: Etcd | None = None) -> None:
    """`brokers` are the settings of brokers that have never run. Does nothing without the switch, or if a test has prepared the data itself."""
    directories = {str(each.get("node.id") or 1): pathlib.Path(str(each["log.dirs"]).split(",")[0]) for each in brokers}
    if not COUNT or any((directory / "shard-0").exists() for directory in directories.values()):
        return
    settings = {key: brokers[0][key] for key in STORED_SETTINGS if brokers[0].get(key) is not None}
    data = _seeded(program, {"count": COUNT, "node_ids": sorted(map(int, directories)), "has_etcd": etcd is not None, "settings": settings})
    for node_id, directory in directories.items():
        shutil.copytree(data / f"broker-{node_id}", directory, dirs_exist_ok=True)
    if etcd:
        etcd.restore(data / ETCD_BACKUP)


def describe_lane(metrics_page: str) -> str:
    longest, count = (float(re.findall(rf"^braid_lane_{name} (\S+)$", metrics_page, re.MULTILINE)[0]) for name in ("longest_turn_seconds", "long_turns_total"))
    return f"the lane had {count:.0f} turns above 20 ms, and its longest of the last minute took {1000 * longest:.0f} ms"
