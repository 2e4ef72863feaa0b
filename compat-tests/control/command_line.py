"""The command line of braid.py and kafka.py. The brokers outlive it."""

import pathlib
import sys

from harness.cluster import Cluster
from harness.fetched import NotRun
from harness.leftovers import process_ids, stop_servers
from harness.products import Product


def main(product: Product) -> None:
    program = f"{product.name}.py"
    match sys.argv[1:]:
        case ["stop", directory]:
            stop_servers(pathlib.Path(directory))
        case ["start", directory, count, port, *settings] if count.isdigit() and port.isdigit() and all("=" in each for each in settings):
            if process_ids(pathlib.Path(directory), "broker"):
                sys.exit(f"{program}: {directory} has running brokers: stop them first")
            try:
                cluster = Cluster(int(count), dict(each.split("=", 1) for each in settings), etcd_members=int(int(count) > 1), product=product,
                                  first_port=int(port), directory=pathlib.Path(directory), start_new_session=True)
            except (AssertionError, NotRun, OSError) as reason:
                sys.exit(f"{program}: {reason}")
            print(cluster.bootstrap)
        case _:
            sys.exit(f"usage: {program} start DIR N PORT key=value… | stop DIR   (PORT 0: free ones; prints host:port of every node)")
