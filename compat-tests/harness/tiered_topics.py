"""Tiered storage in a directory, with uploads and retention that run at once."""

import json
import os
import pathlib
from typing import Any

from harness.broker import eventually, run
from harness.cluster_admin import Admin
from harness.schema_client import Fields
from harness.server_process import HOST
from harness.transaction_calls import Session

TIERED = {"remote.storage.enable": "true", "remote.upload.ms": 0, "local.retention.bytes": 0, "retention.ms": -1}
LATEST, EARLIEST_LOCAL = -1, -4
NOT_LEADER_OR_FOLLOWER = 6


def tiering_settings(bucket: pathlib.Path, interval_ms: int = 20) -> dict[str, object]:
    bucket.mkdir(exist_ok=True)
    return {"remote.log.storage.system.enable": "true", "remote.storage.url": bucket.as_uri(), "remote.log.manager.task.interval.ms": interval_ms,
            "remote.log.manager.task.retry.backoff.ms": 20, "remote.log.manager.task.retry.backoff.max.ms": 200,
            "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.grace.ms": 0}


def bucket_files(bucket: pathlib.Path) -> list[pathlib.Path]:
    """Without the incomplete files, which a killed broker leaves for some hours."""
    return [pathlib.Path(folder, name) for folder, _, names in os.walk(bucket) if os.path.basename(folder) != ".incomplete" for name in names]


def await_remote_only(port: int, topic: str, index: int = 0) -> None:
    """Waits until this broker's replica has no local records. Some must have been written.

    The size falls when the trim is submitted, but the local log start moves only when the trim is fsynced. On a leader, the wait covers both, so
    the result survives a kill. A follower does not answer ListOffsets, so its trim may not be durable yet.
    """
    admin = Admin(port)

    def list_offset(timestamp: int) -> Fields:
        wanted = {"name": topic, "partitions": [{"partition_index": index, "timestamp": timestamp}]}
        return dict(admin.call("list_offsets", 8, replica_id=-1, topics=[wanted])["topics"][0]["partitions"][0])

    def is_remote_only() -> bool:
        if admin.stored(topic).get(index, {}).get("partition_size") != 0:
            return False
        local_start, end = list_offset(EARLIEST_LOCAL), list_offset(LATEST)
        if local_start["error_code"] == NOT_LEADER_OR_FOLLOWER:
            return True
        return bool(local_start["error_code"] == end["error_code"] == 0 and local_start["offset"] == end["offset"])

    eventually(is_remote_only, f"the local records of {topic} to be dropped")


def remote(port: int, command: str, *arguments: str) -> tuple[int, dict[str, Any]]:
    """The exit code of `braid remote`, and what it prints as JSON."""
    ended = run("remote", command, "--bootstrap-server", f"{HOST}:{port}", "--format", "json", *arguments)
    return ended.returncode, json.loads(ended.stdout or json.dumps({"error": ended.stderr}))


def special_offsets(session: Session, topic: str) -> tuple[int, ...]:
    """The offsets of partition 0 for the timestamps -2 (earliest), -1 (latest), -4 (local start), -5 (last tiered) and -6 (next to upload)."""
    def offset_at(timestamp: int) -> int:
        wanted = {"name": topic, "partitions": [{"timestamp": timestamp}]}
        return int(session.call((topic, 0), "list_offsets", 11, replica_id=-1, topics=[wanted])["topics"][0]["partitions"][0]["offset"])
    return tuple(map(offset_at, (-2, -1, -4, -5, -6)))
