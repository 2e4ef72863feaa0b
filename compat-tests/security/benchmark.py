"""Measures TLS against Apache Kafka, plaintext against an earlier Braid, and the cost of 10,000 ACLs. Brokers take turns, and medians are compared."""

import argparse
import contextlib
import json
import os
import statistics
import sys
import tempfile

from authorization import acl_cost
from harness import braid, kafka, servers
from harness.broker import PROGRAM, run
from harness.certificates import properties_file
from harness.secure_broker import TLS, TRUST

# Neither broker waits for an fsync, both use the same cipher, and the kernel sizes the socket buffers.
SHARED = {"flush.mode": "async", "http.listener": "", "socket.receive.buffer.bytes": -1, "socket.send.buffer.bytes": -1, "log.segment.delete.delay.ms": 0}
ENCRYPTED = TLS | {"listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT", "inter.broker.listener.name": "PLAINTEXT",
                   "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"}
TLS_CLIENT = ["--command-config", str(properties_file(TRUST | {"security.protocol": "SSL"}))]
JVM_WARM_UP_ROUNDS = 2
ACL_SAMPLES_PER_ROUND = 5  # each lasts a second, and the cost to be measured is a few percent


def braid_from(program: str) -> type:
    class Build(braid.Braid):
        @staticmethod
        def command(node: servers.Node) -> list[str]:
            return [os.path.abspath(program), "serve", str(node.config)]

    return Build


def measure(port: int, client: list[str], size: str) -> dict[str, float]:
    """MiB/s of producing and of consuming."""
    rates = {}
    for mode, extra in (("produce", ["--no-verify"]), ("consume", ["--consumers", "2"])):
        done = run("bench", "-b", f"127.0.0.1:{port}", "--mode", mode, "--partitions", "16", "--warm-up", "0", "--bytes", size, "--format", "json",
                   *extra, *client)
        if done.returncode != 0:
            sys.exit(done.stderr)
        rates[mode] = json.loads(done.stdout)[f"{mode}d"]["mib_per_second"]
    return rates


def compare(title: str, kinds: dict[str, type], tls: bool, options: argparse.Namespace) -> dict[str, dict[str, list[float]]]:
    rates: dict[str, dict[str, list[float]]] = {}
    client = TLS_CLIENT if tls else []
    with contextlib.ExitStack() as stack:
        ports = {}
        for name, kind in kinds.items():
            print(f"{title}: starting {name}", file=sys.stderr)
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="braid-security-", dir=options.data))
            stack.callback(servers.stop, folder)
            (ports[name],) = servers.start(kind, folder, 1, 0, SHARED | (ENCRYPTED if tls else {}))
            for _ in range(JVM_WARM_UP_ROUNDS if kind is kafka.Kafka else 1):
                measure(ports[name], client, options.bytes)
        for number in range(options.rounds):
            print(f"{title}: round {number + 1} of {options.rounds}", file=sys.stderr)
            for name in list(ports)[::-1 if number % 2 else 1]:
                os.sync()  # one broker's writeback must not slow the next
                for side, rate in measure(ports[name], client, options.bytes).items():
                    rates.setdefault(f"{title} {side}, MiB/s", {}).setdefault(name, []).append(rate)
    return rates


def compare_acls(rounds: int) -> dict[str, dict[str, list[float]]]:
    rates: dict[int, list[float]] = {10_000: [], 0: []}
    for number in range(rounds):
        print(f"ACLs: round {number + 1} of {rounds}", file=sys.stderr)
        for count in sorted(rates, reverse=number % 2 == 1):
            rates[count].append(acl_cost.measure(count, [*acl_cost.SMALL, "--seconds", "1"]))
    return {"single-record produce, records/s": {"10,000 ACLs": rates[10_000], "no authorizer": rates[0]}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--baseline", metavar="PROGRAM", help="an earlier build of braid, for the plaintext comparison")
    parser.add_argument("--no-kafka", action="store_true")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--bytes", default="512MiB", help="written and read in each round (default: %(default)s)")
    parser.add_argument("--data", default="build", help="an existing folder for the brokers' temporary data (default: %(default)s)")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    ours = {"Braid": braid_from(PROGRAM)}
    results = compare("TLS", ours if options.no_kafka else ours | {"Kafka": kafka.Kafka}, True, options)
    results |= compare("plaintext", ours | {"baseline": braid_from(options.baseline)} if options.baseline else ours, False, options)
    results |= compare_acls(options.rounds * ACL_SAMPLES_PER_ROUND)
    if options.format == "json":
        print(json.dumps(results))
        return
    for title, columns in results.items():
        first, *others = map(statistics.median, columns.values())
        cells = [f"{name} {statistics.median(rates):,.0f} ({min(rates):,.0f} to {max(rates):,.0f})" for name, rates in columns.items()]
        print(f"{title}: " + "; ".join(cells + [f"ratio {first / other:.2f}" for other in others]))


if __name__ == "__main__":
    main()
