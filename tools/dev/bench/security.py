"""The cost of security features. No broker waits for an fsync.

  tls        writes, and reads with two consumers, beside Apache Kafka
  plaintext  the same without TLS, beside --baseline if it is given
  acls       10,000 ACLs against no authorizer
"""

import argparse

from authorization.access_calls import AUTHORIZER, PREFIXED, acl, require
from authorization.user_client import UserClient
from bench import arguments, driver
from bench.deployment import Deployment
from bench.lab import NO_FSYNC, Run, tls_listener
from harness.certificates import properties_file
from harness.secure_broker import TRUST
from harness.server_process import HOST, reserve_port

SMOKE = "--bytes 1MiB --acls 10"
SIDES = {"produce": ("--no-verify", "produced"), "consume": ("--mode consume --consumers 2", "consumed")}
SECONDS_MAX = 10
# Small requests are the worst case, because each one is authorized.
SMALL = "--record-bytes 100 --batch-bytes 100 --batches-per-request 1 --in-flight 32"
ACL_WORKLOADS = {"single-record produce": SMALL, "single-record produce, tailed": f"{SMALL} --mode tail", "bulk": ""}
ACL_SAMPLES_PER_ROUND = 3  # the cost to be measured is a few percent
ACLS_PER_REQUEST = 5000


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    parser.add_argument("--baseline", metavar="PROGRAM", help="an earlier build of braid, for the plaintext comparison")
    arguments.add(parser, "--bytes", str, "512MiB", "written and read in each round")
    arguments.add(parser, "--acls", arguments.count, 10_000, "their number")


def compare(run: Run, title: str, targets: dict[str, tuple[Deployment, int]], baseline: str, command_config: str = "") -> None:
    """`targets` has the port of each broker's listener."""
    def rate(name: str, side: str, seconds: float = SECONDS_MAX) -> float:
        (target, port), (options, part) = targets[name], SIDES[side]
        options += f" --command-config {command_config}" if command_config else ""
        report = run.bench_from_cache(name, target, lambda: driver.bench(target, options, seconds, run.options.bytes, address=f"{HOST}:{port}"))
        return float(report[part]["mib_per_second"])

    for name, (target, port) in targets.items():
        if name == "Kafka":
            run.warm_up(target, f"{HOST}:{port}", command_config)
        else:
            rate(name, "consume", 0.5)  # allocates the buffers
    for side in SIDES:
        for name, _ in run.rounds(title, targets):
            run.results.table(baseline=baseline).add(f"{title} {side}, MiB/s", name, rate(name, side))


def tls(run: Run) -> None:
    port = reserve_port()
    with run.braid({**NO_FSYNC, **tls_listener(port)}) as ours:
        targets = {"Braid": (ours, port), **{name: (theirs, run.lab.kafka_tls_port) for name, theirs in run.kafka().items()}}
        compare(run, "TLS", targets, "Kafka", str(properties_file(TRUST | {"security.protocol": "SSL"})))


def plaintext(run: Run) -> None:
    programs = {"Braid": "", **({"baseline": run.options.baseline} if run.options.baseline else {})}
    targets = {name: run.braid(NO_FSYNC, program=program) for name, program in programs.items()}
    compare(run, "plaintext", {name: (target, target.port) for name, target in targets.items()}, "baseline")


def create_acls(port: int, count: int) -> None:
    """The other principals' ACLs are on literal names, on similar prefixes, and on the benchmark's own prefix."""
    entries = [acl("ANONYMOUS", "All Topic", "braid-bench-", resource_pattern_type=PREFIXED)]
    for number in range(1, count):
        name = "braid-bench-" if number % 3 == 0 else f"braid-bench-{number}"
        entries.append(acl(f"user{number}", "Write Topic", name, **({} if number % 3 == 1 else {"resource_pattern_type": PREFIXED})))
    with UserClient(port) as client:
        for first in range(0, count, ACLS_PER_REQUEST):
            require(client, "create_acls", 3, creations=entries[first:first + ACLS_PER_REQUEST])


def acls(run: Run) -> None:
    with run.braid({**NO_FSYNC, **AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}) as secured, run.braid(NO_FSYNC) as unsecured:
        create_acls(secured.port, run.options.acls)
        targets = {f"{run.options.acls:,} ACLs": secured, "no authorizer": unsecured}
        for row, workload in ACL_WORKLOADS.items():
            for name, target in run.rounds(row, targets, ACL_SAMPLES_PER_ROUND * run.options.rounds):
                report = driver.bench(target, f"--acks 1 {workload}", 1, run.options.bytes, warm_up=0.2)
                run.results.table("records/s", "no authorizer").add(row, name, report["produced"]["records_per_second"])


CASES = {"tls": tls, "plaintext": plaintext, "acls": acls}


def measure(run: Run) -> None:
    for case in run.options.cases:
        CASES[case](run)
