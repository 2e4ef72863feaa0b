"""Measures what ACLs cost: `braid bench` against a broker without an authorizer and one with many ACLs, in alternating rounds."""

import argparse
import json
import statistics
import sys

from authorization.access_calls import AUTHORIZER, PREFIXED, acl, require
from authorization.user_client import UserClient
from harness.broker import Broker, run

# Small requests are the worst case, because each one is authorized.
SMALL = ["--record-bytes", "100", "--batch-bytes", "100", "--batches-per-request", "1", "--in-flight", "32"]
WORKLOADS = {"single records": SMALL, "single records, tailed": [*SMALL, "--mode", "tail"], "bulk": []}
ACLS_PER_REQUEST = 5000


def create_acls(port: int, count: int) -> None:
    """The other principals' ACLs are on literal names, on similar prefixes, and on the benchmark's own prefix."""
    acls = [acl("ANONYMOUS", "All Topic", "braid-bench-", resource_pattern_type=PREFIXED)]
    for number in range(1, count):
        name = "braid-bench-" if number % 3 == 0 else f"braid-bench-{number}"
        acls.append(acl(f"user{number}", "Write Topic", name, **({} if number % 3 == 1 else {"resource_pattern_type": PREFIXED})))
    with UserClient(port) as client:
        for first in range(0, count, ACLS_PER_REQUEST):
            require(client, "create_acls", 3, creations=acls[first:first + ACLS_PER_REQUEST])


def measure(acl_count: int, arguments: list[str]) -> float:
    """Records per second on a new broker."""
    with Broker({"flush.mode": "async"} | (AUTHORIZER | {"allow.everyone.if.no.acl.found": "true"} if acl_count else {})) as broker:
        create_acls(broker.port, acl_count)
        ended = run("bench", "-b", f"127.0.0.1:{broker.port}", "--acks", "1", "--warm-up", "0.2", "--bytes", "512MiB", "--format", "json", *arguments)
    if ended.returncode != 0:
        sys.exit(ended.stderr)
    return float(json.loads(ended.stdout)["produced"]["records_per_second"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--acls", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", default="1")
    options = parser.parse_args()
    summary = []
    for name, arguments in WORKLOADS.items():
        rates: dict[int, list[float]] = {0: [], options.acls: []}
        for number in range(options.rounds):
            for count in sorted(rates, reverse=number % 2 == 1):
                rates[count].append(measure(count, [*arguments, "--seconds", options.seconds]))
        for count, samples in rates.items():
            print(f"{name}, {count} ACLs: {statistics.median(samples):,.0f} records/s ({min(samples):,.0f} to {max(samples):,.0f})", flush=True)
        summary.append(f"{name} {statistics.median(rates[options.acls]) / statistics.median(rates[0]):.3f}")
    print(f"throughput with {options.acls} ACLs, relative to no authorizer: " + "; ".join(summary))


if __name__ == "__main__":
    main()
