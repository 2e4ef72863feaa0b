#!/usr/bin/env python3
"""Layer check: base <- wire <- records <- {messages, storage} <- broker <- tools, read off the #include lines.

usage: layers.py PROJECT_ROOT
"""

import pathlib
import re
import sys
from collections.abc import Iterator

from source_tree import Finding, files, lines, report

# A box may include itself and the boxes named here. A folder that is no key is a finding: give it a place.
ALLOWED = {
    "protocol/base": set(),
    "protocol/wire": {"protocol/base"},
    "protocol/records": {"protocol/base", "protocol/wire"},
    "protocol/messages": {"protocol/base", "protocol/wire", "protocol/records"},
    "storage": {"protocol/base", "protocol/wire", "protocol/records"},
    "broker": {"protocol/base", "protocol/wire", "protocol/records", "protocol/messages", "storage", "embedded"},
    "tools": {"protocol/base", "protocol/wire", "protocol/records", "protocol/messages", "storage", "broker", "embedded"},
}
PROTOCOL = {"protocol/base", "protocol/wire", "protocol/records", "protocol/messages"}
# Beside the layers: nothing includes programs, and only what is for tests includes what is in a room `testing`.
PROGRAMS = {
    "protocol/testing": PROTOCOL,
    "protocol/recode": PROTOCOL,
    "protocol/fuzz": PROTOCOL,
    "packaging": set(),
    "compat-tests": PROTOCOL | {"storage", "broker", "tools"},
}
# Inside broker/, storage/ and tools/, a folder includes only itself and the folders listed before it. A single file may have a place of its own.
# A subfolder does not share its parent's place, because the two could then include each other.
# Tests are exempt: they assemble whole stores and brokers.
ORDER = {
    "broker": ["limits", "boost", "logging", "runtime", "config", "metrics", "audit",
               "transport", "security/kerberos", "security/sasl", "client", "security/acl", "security/quota", "security/delegation",
               "cluster/model", "replication/protocol", "cluster/controller", "replication/machine",
               "partition/limits", "partition/partition_errc", "partition/producers", "partition/remote", "partition", "partition/read",
               "metadata", "metadata/topics", "metadata/service", "metadata/etcd",
               "peer", "replication/service", "cluster/service", "indexing", "directories/limits", "directories/disks", "directories/placement", "directories",
               "coordinator/runtime", "coordinator/membership", "coordinator/consumer", "coordinator/groups", "coordinator/streams",
               "coordinator/transactions", "share/state", "share/members", "share/delivery",
               "schedule", "telemetry",
               "mirror/limits", "mirror/status", "mirror/source", "mirror/runtime",
               "mirror/topics", "mirror/records", "mirror/groups", "mirror/transactions", "mirror/access", "mirror/check", "mirror",
               "tiering/store", "tiering/store/s3", "tiering/store/open_object_store",
               "tiering/format", "tiering/manifest", "tiering/rules", "tiering/catalog",
               "tiering/read", "tiering/service", "tiering/admin",
               "api", "api/data", "api/configs", "api/topics", "api/groups", "api/share", "api/transactions", "api/replicas", "api/security", "api/audit", "api/cluster",
               "api/group_reports", "net", "http", "http/explorer", ""],
    "tools": ["bench/host", "bench/client", "bench/workload", "bench/sample", "bench/site", "bench/report", "bench/compare",
              "rebalance/plan", "rebalance/execution", "rebalance/requests", "cli/exit_code", "cli/client", "cli/admin", "cli/cluster", "cli", "main"],
    "storage": ["limits", "errors", "types", "env", "files", "clock", "offsets", "batches", "space", "statistics", "", "threads",
                "segment", "consumequeue", "index", "commitlog/format", "commitlog/state", "commitlog/write",
                "commitlog/read", "commitlog/recovery", "commitlog/open_shard", "commitlog/maintenance", "commitlog", "partition", "layout",
                "relocation", "compaction", "cleaner/limits", "cleaner/survey", "cleaner/deadlines", "cleaner/plan", "cleaner/job",
                "cleaner/retention", "cleaner/compaction", "cleaner/relocation", "cleaner/erasure", "cleaner", "inspect"],
}
# What a box must not reach for in the outside world: protocol/ has no files, sockets or logging; storage has no sockets or logging.
OUTSIDE = {
    "protocol/": re.compile(r"<(fstream|filesystem|iostream|thread|mutex|sys/socket\.h|unistd\.h|fcntl\.h|spdlog/.*|boost/asio.*)>"),
    "storage/": re.compile(r"<(iostream|sys/socket\.h|spdlog/.*|boost/asio.*)>"),
}
# These folders append and read through broker/partition, never through the store itself.
ABOVE_THE_STORE = ("broker/api/", "broker/coordinator/", "broker/metadata/", "broker/net/")
STORE_USE = re.compile(r"\bLogStore\b|[Ss]tore_?(\(\))?(\.|->)log\(\)")
# These folders read through broker/partition/read, which chooses between local and remote records.
ABOVE_THE_TIERS = ("broker/api/", "broker/http/", "broker/indexing/", "broker/share/")
TIER_USE = re.compile(r"\b(remote_reader|RemoteReader|RemoteRound|await_remote_read|is_remote|has_left_local_log)\b"
                      r"|(\.|->)remote\(\)|settings(\(\))?(\.|->)remote\b|broker/(tiering/read|partition/remote)/")
FOR_TESTS = re.compile(r"_test\.cc$|_fuzz\.cc$|/(testing|mutants)/|^tools/bench/(codec|storage)/|^tools/dev/|^compat-tests/")
ARCHITECTURE = pathlib.PurePosixPath("docs/internals/architecture.md")
FOLDER_ROW = re.compile(r"\| `(broker|storage|tools)/?([\w/]*)`")
INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|(<[^>]+>))')


def box_of(path):
    """The box that a path from the project's root belongs to."""
    parts = str(path).split("/")
    return "/".join(parts[:2]) if parts[0] == "protocol" else parts[0]


def place_of(path: str) -> str | None:
    """The entry of ORDER that covers a file: its own name, else its folder, which is "" at the top. None if its folder is not listed."""
    box, *parts = path.rsplit(".", 1)[0].split("/")
    return next((name for name in ("/".join(parts), "/".join(parts[:-1])) if name in ORDER[box]), None)


def order_violation(path: str, included: str) -> str | None:
    """Why a file must not include another one of its own box."""
    box = box_of(path)
    if box not in ORDER or box_of(included) != box or FOR_TESTS.search(path):
        return None
    own, other = place_of(path), place_of(included)
    if own is None or other is None:
        return f"the folder of {path if own is None else included} has no place in layers.py"
    if ORDER[box].index(other) > ORDER[box].index(own):
        return f"{box}/{own} must not include {box}/{other}: move the code, not the rule"
    return None


def check_include(path, number, quoted, angled):
    box = box_of(path)
    allowed = ALLOWED.get(box, PROGRAMS.get(box))
    if allowed is None:
        return Finding(path, number, f"the folder {box} has no place in layers.py")
    if quoted is not None:
        target = box_of(quoted)
        if "/" not in quoted:
            return Finding(path, number, f'write the path from the root: "{box}/…/{quoted}"')
        if "/testing/" in quoted and not FOR_TESTS.search(str(path)):
            return Finding(path, number, f"{quoted} is for tests only")
        if target not in {box, "protocol/testing", *allowed}:
            return Finding(path, number, f"{box} must not include {target}: move the code, not the rule")
        if violation := order_violation(str(path), quoted):
            return Finding(path, number, violation)
    is_program = box in PROGRAMS
    for prefix, forbidden in OUTSIDE.items():
        if angled and str(path).startswith(prefix) and not is_program and not str(path).endswith("_test.cc"):
            if forbidden.match(angled) and not str(path).startswith("storage/env/"):
                return Finding(path, number, f"{prefix} does not use {angled}")
    return None


def bypasses_partition(path: str, line: str) -> bool:
    """Whether a line of code uses the store from a folder that must not."""
    return path.startswith(ABOVE_THE_STORE) and not FOR_TESTS.search(path) and bool(STORE_USE.search(line.split("//")[0]))


def chooses_tier(path: str, line: str) -> bool:
    """Whether a line of code uses the remote tier directly from a folder that must not."""
    return path.startswith(ABOVE_THE_TIERS) and not FOR_TESTS.search(path) and bool(TIER_USE.search(line.split("//")[0]))


def misplaced_rows(root: str) -> Iterator[Finding]:
    """The rows of the architecture page whose first folder is not in the order of ORDER."""
    previous = dict.fromkeys(ORDER, 0)
    for number, text in lines(root, ARCHITECTURE) if pathlib.Path(root, ARCHITECTURE).exists() else []:
        if (row := FOLDER_ROW.match(text)) and row[2] in ORDER[row[1]]:
            box, index = row[1], ORDER[row[1]].index(row[2])
            if index < previous[box]:
                yield Finding(ARCHITECTURE, number, f"{box}/{row[2]} comes before {box}/{ORDER[box][previous[box]]} in layers.py")
            previous[box] = index


def check(root):
    findings, sources = list(misplaced_rows(root)), files(root, ".h", ".cc")
    for path in sources:
        for number, text in lines(root, path):
            if bypasses_partition(str(path), text):
                findings.append(Finding(path, number, "do not call LogStore here: go through broker/partition"))
            if chooses_tier(str(path), text):
                findings.append(Finding(path, number, "do not choose a tier here: go through broker/partition/read"))
            match = INCLUDE.match(text)
            if match:
                finding = check_include(path, number, match.group(1), match.group(2))
                if finding:
                    findings.append(finding)
    return findings, len(sources)


if __name__ == "__main__":
    sys.exit(report("layers", *check(sys.argv[1])))
