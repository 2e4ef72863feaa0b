"""How long real clients wait under a site's traffic, on modelled cloud volumes. Braid fsyncs before it acknowledges, and Kafka does not.

  single        librdkafka writes one record of 16 KiB at a time
  pipelined     --commits offset commits on one connection, and their fsyncs
  franz-go      four franz-go producers
  librdkafka    one librdkafka producer with default settings
  idempotent    the same with enable.idempotence=true
  java          one Java producer with default settings
  sync-commit   a librdkafka consumer follows the franz-go producers, and commits after every poll
  async-commit  the same with asynchronous commits
  copier        the same, but it copies the records of each poll in a transaction
  eight         eight connections of `braid bench`, each of which waits for its acknowledgement before it writes the next record
  neighbour     franz-go, while another program keeps writing a temporary file of 100 MiB on the same file system
  reused        franz-go in a reused log file, only on one broker; the other cases run in a new one
  partitions    franz-go with --many-partitions
  retention     only if named: one Braid broker in steady retention on volumes of --retention-gib, and then beside reads

These run only if they are named, on one Braid broker with --partitions. The first two share a broker and its backlog:

  replay        a franz-go consumer catches up from the disk while the franz-go producers go on, and checks every record
  groups        the same with a group of eight Java consumers, and then with one of eight librdkafka consumers
  plateau       one round of --plateau-seconds in steady retention; it fails unless memory, inodes and disk space level off

These also run only if they are named, on Braid with a topic for each tenant:

  tenants       --tenants topics on one broker, with skewed traffic, three retentions, compaction, groups, scrapes, new topics and an erasure
  failover      three brokers with --failover-tenants topics, whose controller is killed

It needs root and FUSE. A figure is bold if the client waits more than two disk latencies longer than on Kafka.
"""

import argparse
import contextlib
import dataclasses
from collections.abc import Callable, Iterator

from bench import arguments, cluster_events, method, site_cases, site_plateau, site_replay, site_retention, site_tenants
from bench.deployment import Deployment, Volumes
from bench.lab import Run
from bench.processes import MIB, output_of
from bench.results import progress
from bench.site_cases import LONG_CASE_FACTOR, SLOW_WARM_UP_FACTOR, Figures, Site, franz_go, java, librdkafka
from harness import http_pages
from volume.limits import CLOUD, default_gib, parse_gib, parse_model

SMOKE = ("--latencies 0.7 --site-topics 2 --site-rate 200 --many-partitions 24 --commits 20 --seconds 0.5 --warm-up 0.25 --partitions 24 --backlog-mib 2 "
         "--backlog-rate 2000 --steady-seconds 0.5 --plateau-seconds 6 --plateau-retention 1 --tenants 300 "
         "--tenant-seconds 2 --failover-tenants 30")
KAFKA = "Kafka"
WARM_UP_TURN_SECONDS = 1
TOUCHED_MIB_PER_BROKER = 512  # about what a volume takes in one turn


@dataclasses.dataclass(frozen=True)
class Case:
    title: str  # may name an option in braces
    measure: Callable[[Site], Figures]
    is_alone: bool = False  # Braid gets new brokers for it, instead of sharing them with the other cases of the turn


# The order is that of a turn. The first two cases need a broker without background work from earlier traffic.
CASES = {
    "single": Case("one record of 16 KiB at a time", Site.write_one_at_a_time),
    "pipelined": Case("{commits:,} pipelined offset commits", Site.commit_pipelined),
    "franz-go": Case("franz-go", lambda site: site.write(franz_go())),
    "librdkafka": Case("librdkafka", lambda site: site.write(librdkafka("plain"), SLOW_WARM_UP_FACTOR)),
    "idempotent": Case("librdkafka, idempotent", lambda site: site.write(librdkafka("idempotent"))),
    "java": Case("Java", lambda site: site.write(java(), SLOW_WARM_UP_FACTOR)),
    "sync-commit": Case("consumer, synchronous commits", lambda site: site.process("sync")),
    "async-commit": Case("consumer, asynchronous commits", lambda site: site.process("async")),
    "copier": Case("copier", lambda site: site.process("copy")),
    "eight": Case("eight producers that wait", Site.write_in_closed_loop, is_alone=True),
    "neighbour": Case("franz-go beside a temporary file", Site.write_beside_temporary_file, is_alone=True),
    "reused": Case("franz-go in a reused log file", Site.write_in_reused_file, is_alone=True),
    "partitions": Case("franz-go, {many_partitions:,} partitions", lambda site: site.write(franz_go(), 2, LONG_CASE_FACTOR), is_alone=True),
}


@dataclasses.dataclass(frozen=True)
class Column:
    """One system and its samples' tables. Kafka does not wait for the disk, so one turn on the fastest volume serves every latency."""

    name: str
    latencies: tuple[float, ...]
    program: str = ""  # of a Braid other than this build


def latencies(text: str) -> list[float]:
    return list(dict.fromkeys(parse_model(f"{CLOUD.iops},{CLOUD.mib_per_second},{word}").latency_ms for word in text.split(",")))


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", [*CASES, "retention", *site_replay.READERS, "plateau", *site_tenants.CASES], CASES)
    arguments.add(parser, "--latencies", latencies, "0.7,2.5", "of the volumes, in ms")
    arguments.add(parser, "--brokers", arguments.counts, "1,3", "cluster sizes; every broker has a volume and a replica of each partition")
    arguments.add(parser, "--site-rate", arguments.count, 5000, "records per second")
    arguments.add(parser, "--site-topics", arguments.count, 20, f"topics of {cluster_events.PARTITIONS_PER_TOPIC} partitions")
    arguments.add(parser, "--many-partitions", arguments.count, 2400, "for the case partitions, rounded up to a multiple of the topics")
    arguments.add(parser, "--retention-gib", arguments.counts, "2,8,24", "volume sizes for the case retention")
    arguments.add(parser, "--retention-seconds", arguments.count, 20, "for the case retention; with an hour, relocation frees the log files instead")
    arguments.add(parser, "--commits", arguments.count, 4000, "for the case pipelined")
    arguments.add(parser, "--seconds", arguments.positive, 2, f"of each measurement; neighbour and partitions take {LONG_CASE_FACTOR} times as long")
    arguments.add(parser, "--warm-up", arguments.non_negative, 0.5, "seconds before each measurement; some clients get a multiple")
    parser.add_argument("--partitions", type=arguments.counts, help=f"partition counts for replay and groups (default: {site_replay.PARTITIONS}), "
                        f"and for plateau (default: {site_plateau.PARTITIONS})")
    arguments.add(parser, "--volume-gib", parse_gib, default_gib(), "for those three cases and the tenants; every block that was ever written takes memory")
    arguments.add(parser, "--backlog-mib", arguments.count, 1024, "for replay and groups")
    arguments.add(parser, "--backlog-rate", arguments.count, 24_000, "records per second at which that backlog is written")
    arguments.add(parser, "--steady-seconds", arguments.positive, 10, "of writes without a consumer before each read of the backlog")
    arguments.add(parser, "--catch-up-seconds", arguments.positive, 120, "after which a reader that has not read the backlog fails")
    arguments.add(parser, "--plateau-seconds", arguments.positive, 3600, "the duration of the case plateau")
    arguments.add(parser, "--plateau-retention", arguments.positive, 600, "its retention in seconds")
    arguments.add(parser, "--tenants", arguments.count, 100_000, "topics for the case tenants")
    arguments.add(parser, "--tenant-seconds", arguments.positive, 60, "of its steady traffic; its shortest retention is half of that")
    arguments.add(parser, "--failover-tenants", arguments.count, 30_000, "topics for the case failover")
    arguments.add_baseline(parser)
    parser.set_defaults(volume=CLOUD)


def download(options: argparse.Namespace) -> None:
    """Raises fetched.NotRun."""
    if set(options.cases) & {*CASES, *site_replay.READERS}:
        franz_go()
        librdkafka("plain")
    if "tenants" in options.cases:
        franz_go()
    if set(options.cases) & {"java", "groups"}:
        java()


def volumes(latency_ms: float) -> Volumes:
    return Volumes(dataclasses.replace(CLOUD, latency_ms=latency_ms), default_gib(), has_room_for_others=True)


def programs_of(options: argparse.Namespace) -> dict[str, str]:
    return {"Braid": "", **({"baseline": options.baseline} if options.baseline else {})}


def columns_of(options: argparse.Namespace) -> dict[str, Column]:
    """By the name of the turn."""
    programs = programs_of(options)
    columns = {f"{name} at {latency:g} ms": Column(name, (latency,), program) for latency in options.latencies for name, program in programs.items()}
    return columns if options.no_kafka else {**columns, KAFKA: Column(KAFKA, tuple(options.latencies))}


def stages_of(chosen: list[str], brokers: int) -> list[list[str]]:
    """Each stage has its own rounds. The many partitions come last, because Kafka keeps them.
    The brokers of a cluster are rarely all in reused files at the same time, so that case needs a single broker."""
    names = [name for name in CASES if name in chosen and (name != "reused" or brokers == 1)]
    return [stage for stage in ([name for name in names if not CASES[name].is_alone], *([name] for name in names if CASES[name].is_alone)) if stage]


class Comparison:
    """All cases for one cluster size. Kafka stays, and remains warm. Braid gets new brokers and volumes for each turn, so that none is
    still busy during the next turn, and no volume fills."""

    def __init__(self, run: Run, brokers: int, kafka: Deployment | None) -> None:
        self.run, self.options, self.brokers, self.kafka = run, run.options, brokers, kafka

    @contextlib.contextmanager
    def site(self, column: Column, stage: list[str]) -> Iterator[Site]:
        partitions = -(-self.options.many_partitions // self.options.site_topics) if "partitions" in stage else cluster_events.PARTITIONS_PER_TOPIC
        if not self.options.smoke:
            self.run.touch_memory(TOUCHED_MIB_PER_BROKER * self.brokers)
        if self.kafka and column.name == KAFKA:
            yield Site(self.kafka, False, self.options, partitions)
            for volume in self.kafka.volumes:  # Otherwise the kernel writes Kafka's records during another turn.
                output_of(["sync", "--file-system", volume])
            return
        small_files = {"commitlog.file.bytes": site_cases.reused_file_mib(self.options) * MIB} if "reused" in stage else {}
        settings = {**http_pages.ON, **cluster_events.SETTINGS, **small_files}
        with self.run.braid(settings, self.brokers, column.program, volumes=volumes(column.latencies[0])) as braid:
            yield Site(braid, True, self.options, partitions)

    def warm_up_kafka(self, site: Site, stage: list[str]) -> None:
        """Every case runs once. Then short turns of writes, reads and commits follow until Kafka's CPU time for them, which includes
        that of its compiler, stops falling."""
        brief = Site(site.target, False, argparse.Namespace(**vars(self.options) | {"warm_up": 0, "seconds": WARM_UP_TURN_SECONDS}), site.partitions)

        def turns_per_cpu_second() -> float:
            before = site.target.cpu_seconds()
            brief.write(librdkafka("plain"))
            brief.process("async")
            return 1 / (site.target.cpu_seconds() - before)

        for name in stage:
            progress(f"warming up Kafka with the case {name}")
            CASES[name].measure(site)
        self.run.warm_up_with(site.target, "keyed records", turns_per_cpu_second)

    def record(self, name: str, column: Column, figures: Figures) -> None:
        title = CASES[name].title.format(**vars(self.options))
        for latency in column.latencies:
            table = self.run.results.table(f"{self.brokers} broker{'s' * (self.brokers > 1)} at {latency:g} ms")
            table.disk_latency_ms = latency
            derived = {"p50, disk latencies": figures["p50, ms"] / latency} if name == "single" and column.name != KAFKA else {}
            for row, value in (figures | derived).items():
                table.add(f"{title}: {row}", column.name, value)

    def measure(self, stage: list[str]) -> None:
        columns = columns_of(self.options)
        if self.kafka:
            with self.site(columns[KAFKA], stage) as site:
                self.warm_up_kafka(site, stage)
        for turn, column in self.run.rounds(f"site with {self.brokers} broker{'s' * (self.brokers > 1)}", columns):
            with self.run.attempt(turn), self.site(column, stage) as site:
                for name in stage:
                    with self.run.attempt(f"{name} on {turn}"):
                        self.record(name, column, CASES[name].measure(site))


def measure(run: Run) -> None:
    options, fastest = run.options, min(run.options.latencies)
    has_usual_partitions = set(options.cases) & {*CASES, "retention"}
    partitions = f" to {options.site_topics * cluster_events.PARTITIONS_PER_TOPIC:,} partitions" if has_usual_partitions else ""
    run.results.note(f"The producers send {options.site_rate:,} records/s{partitions}. "
                     f"Each broker has its own **modelled disk** with {CLOUD.iops:,} IOPS and {CLOUD.mib_per_second} MiB/s.")
    if "retention" in options.cases:
        site_retention.measure(run, programs_of(options))
    if set(options.cases) & set(site_replay.READERS):
        site_replay.measure(run, programs_of(options))
    if "plateau" in options.cases:
        site_plateau.measure(run, programs_of(options))
    site_tenants.measure(run, programs_of(options))
    if not set(options.cases) & set(CASES):
        return
    if not options.no_kafka:
        run.results.note(f"Kafka does not fsync. Its figures come from volumes with {fastest:g} ms in every table.")
    for brokers in options.brokers:
        if not (stages := stages_of(options.cases, brokers)):
            run.results.note("The case reused runs only with --brokers 1.")
            continue
        with run.attempt(f"the site with --brokers {brokers}"):
            kafka = None
            if not options.no_kafka:
                progress("starting Kafka")
                kafka = run.lab.deploy(method.TunedKafka(), cluster_events.KAFKA_SETTINGS, brokers, volumes=volumes(fastest))
            for stage in stages:
                Comparison(run, brokers, kafka).measure(stage)
        run.lab.end_run()
