"""The benchmarks by name, their command lines, and one run of one of them."""

import argparse
from types import ModuleType

from bench import (
    arguments,
    broker,
    catch_up,
    cluster,
    cluster_events,
    lane,
    method,
    mirror,
    retention,
    schedule,
    security,
    share,
    simulation,
    site_latency,
    tags,
    throughput,
    tiering,
    transactions,
)
from bench.lab import Run
from harness import kafka

BENCHMARKS: dict[str, ModuleType] = {"throughput": throughput, "lane": lane, "broker": broker, "cluster": cluster, "security": security, "share": share,
                                     "mirror": mirror, "tags": tags, "retention": retention, "transactions": transactions, "schedule": schedule,
                                     "tiering": tiering, "simulation": simulation, "site": site_latency}
BESIDE_KAFKA = ("throughput", "cluster", "security", "share", "mirror", "site")
SMOKE = "--rounds 1 --jvm-warm-up 0.5"


def parse(words: list[str]) -> argparse.Namespace:
    """`words` begins with the benchmark's name. Exits with code 2 on bad usage."""
    name, *rest = words
    benchmark = catch_up if name == "throughput" and "--catch-up" in rest else BENCHMARKS[name]
    parser = argparse.ArgumentParser(prog=f"./dev bench {name}", description=benchmark.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", "--runs", type=arguments.count, default=3, help="samples of each figure (default: %(default)s)")
    parser.add_argument("--jvm-warm-up", type=arguments.non_negative, default=60, metavar="SECONDS",
                        help="the limit of each of Kafka's warm-ups (default: %(default)s)")
    parser.add_argument("--override", type=arguments.setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of Braid")
    arguments.add_run_options(parser)
    benchmark.add_options(parser)
    parser.set_defaults(name=name, measure=benchmark.measure)
    options = parser.parse_intermixed_args(rest)
    if name == "cluster" and options.volume and set(options.measures) != {"events"}:
        parser.error("--volume applies only to the measure events; name it, and no other")
    return parser.parse_intermixed_args([*rest, *SMOKE.split(), *benchmark.SMOKE.split()]) if options.smoke else options


def download(options: argparse.Namespace) -> None:
    """Gets what a run needs from registries, which a network namespace cannot reach. Raises fetched.NotRun."""
    has_kafka = options.name in BESIDE_KAFKA and not options.no_kafka
    if has_kafka or "clients" in getattr(options, "cases", ()):
        kafka.home()
    if has_kafka and options.name == "mirror" and "copy" in options.cases:
        mirror.connect_worker()
    if options.name == "tiering":
        tiering.download(options)
    if options.name == "site":
        site_latency.download(options)
    if options.name == "cluster" and "events" in options.measures:
        cluster_events.producer_program()


def execute(run: Run) -> None:
    """A failure ends up in the run's results."""
    for text in method.conditions():
        run.results.note(text)
    with run.attempt(run.options.name):
        run.options.measure(run)
    run.lab.end_run()
