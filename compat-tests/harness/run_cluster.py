"""Starts etcd and several brokers on 127.0.0.1. Ctrl-C stops them and deletes their data."""

import argparse
import json
import signal
import sys
import time

from harness.cluster import Cluster
from harness.products import Braid
from harness.server_process import HOST, ServerProcess


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev cluster", description=__doc__)
    parser.add_argument("brokers", metavar="N", type=int, nargs="?", default=3, help="number of brokers (default: 3)")
    parser.add_argument("--override", metavar="KEY=VALUE", action="append", default=[], help="set a key on every broker; {id} stands for its node.id")
    parser.add_argument("--port", metavar="FIRST", type=int, default=9092, help="port of the first broker, or 0 for free ports (default: 9092)")
    parser.add_argument("--etcd-members", type=int, choices=(1, 3, 5), default=1)
    parser.add_argument("--format", choices=("text", "json"), default="text")
    arguments = parser.parse_args()
    if not 1 <= arguments.brokers <= 100:
        parser.error("N must be between 1 and 100")
    if not 0 <= arguments.port <= 65536 - arguments.brokers:
        parser.error("the ports must be between 0 and 65535")
    if not all("=" in each for each in arguments.override):
        parser.error("--override must be KEY=VALUE")
    return arguments


def describe(cluster: Cluster, as_json: bool) -> str:
    brokers = [{"id": broker.id, "address": broker.address, "http": f"http://{HOST}:{broker.http_port}/", "pid": broker.process.pid,
                "log": str(broker.log_path)} for broker in cluster.brokers.values() if broker.process]
    etcd = cluster.settings["cluster.etcd.endpoints"]
    if as_json:
        return json.dumps({"bootstrap": cluster.bootstrap, "etcd": etcd, "brokers": brokers})
    lines = ["broker {id}  {address}  explorer {http}  pid {pid}  log {log}".format(**broker) for broker in brokers]
    return "\n".join([f"etcd      {etcd}", *lines, "", f"bootstrap.servers={cluster.bootstrap}", "", "Ctrl-C stops the cluster and deletes its data."])


def report_exits(cluster: Cluster) -> None:
    """Returns when no broker is left."""
    watched: list[ServerProcess] = [*cluster.brokers.values(), *cluster.etcd.members]
    while any(broker in watched for broker in cluster.brokers.values()):
        time.sleep(0.5)
        for server in [each for each in watched if not each.running]:
            print(f"{server.directory.name} exited with code {server.wait()}", file=sys.stderr)
            watched.remove(server)


def main() -> int:
    arguments = parse_arguments()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    settings = dict(each.split("=", 1) for each in arguments.override)
    product = Braid(defaults={"default.replication.factor": min(3, arguments.brokers)})
    try:
        with Cluster(arguments.brokers, settings, etcd_members=arguments.etcd_members, first_port=arguments.port, product=product) as cluster:
            print(describe(cluster, arguments.format == "json"), flush=True)
            report_exits(cluster)
    except KeyboardInterrupt:
        return 0
    except (AssertionError, OSError) as error:
        print(f"dev cluster: {error}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
