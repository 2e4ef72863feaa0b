"""Tiered storage against an S3 server on this machine, which shares the cores with the broker.

  write    throughput and p99 at half the maximum rate, with and without uploads
  replay   one consumer reads one partition from the bucket, with a delay added to each request, beside as many parallel plain GETs as the broker has threads
  replica  the time until a new replica is in sync, beside an untiered partition of the size of the local part
  idle     the requests of many partitions' uploads, and their CPU time and requests afterwards
"""

import argparse
import contextlib
import pathlib
import sys
import tempfile
import time
from collections.abc import Iterator

from bench import arguments, driver
from bench.deployment import Deployment, Settings
from bench.driver import Backlog
from bench.lab import NO_FSYNC, Run
from bench.processes import MIB, WAIT_SECONDS, Failed, output_of
from harness import s3_servers
from harness.records_on_the_wire import record_batch
from harness.s3_proxy import Fault, S3Proxy
from harness.server_process import HOST, wait_until

SMOKE = "--mib 8 --remote-mib 8 --local-mib 2 --object-mib 1 --idle-partitions 10 --seconds 3 --override remote.log.manager.task.interval.ms=50"
SERVERS = {"versitygw": s3_servers.Versitygw, "minio": s3_servers.Minio}
SETTINGS = {"remote.log.storage.system.enable": "true", "http.listener": f"{HOST}:0", "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 1000,
            "log.cleaner.grace.ms": 0}
UNTIERED, PLAIN_GETS = "untiered", "plain GETs"
LOCAL_START, LAST_UPLOADED = -4, -5
READER_THREADS = 10  # the default of remote.log.reader.threads
IDLE_SETTLING_SECONDS = 15  # the uploads' commits and deletions end within it


def add_options(parser: argparse.ArgumentParser) -> None:
    arguments.add_names(parser, "--cases", CASES)
    parser.add_argument("--server", choices=SERVERS, default="versitygw", help="the S3 server (default: %(default)s)")
    parser.add_argument("--bucket-in", type=pathlib.Path, help="a folder for the server's files; by default they share the broker's disk and delay its fsyncs")
    arguments.add(parser, "--seconds", arguments.positive, 20, "of each round of write and idle")
    arguments.add(parser, "--object-mib", arguments.count, 64, "remote.upload.bytes")
    arguments.add(parser, "--mib", arguments.count, 2048, "the size of the replay")
    arguments.add(parser, "--delay-ms", arguments.non_negative, 30, "added to each request of the replay")
    arguments.add(parser, "--remote-mib", arguments.count, 10_240, "the size of the partition that gets a new replica")
    arguments.add(parser, "--local-mib", arguments.count, 256, "its local retention")
    arguments.add(parser, "--idle-partitions", arguments.count, 10_000, "in topics of 100")


def download(options: argparse.Namespace) -> None:
    with tempfile.TemporaryDirectory() as folder:
        SERVERS[options.server](pathlib.Path(folder, "unused"))


@contextlib.contextmanager
def s3_server(run: Run) -> Iterator[s3_servers.S3Server]:
    with tempfile.TemporaryDirectory(dir=run.options.bucket_in or run.lab.folder) as folder:
        server = SERVERS[run.options.server](pathlib.Path(folder, "s3"))
        with contextlib.closing(server):
            server.start()
            yield server


def tiering_broker(run: Run, endpoint: str, settings: Settings | None = None, count: int = 1) -> Deployment:
    return run.braid({**SETTINGS, **s3_servers.broker_settings(endpoint), **(settings or {})}, count)


def tiered(run: Run, local_mib: int | None = None) -> str:
    """The arguments of `braid bench` for a tiered topic."""
    configs = ["remote.storage.enable=true", f"remote.upload.bytes={run.options.object_mib * MIB}"]
    if local_mib is not None:
        configs.append(f"local.retention.bytes={local_mib * MIB}")
    return " ".join(f"--topic-config {each}" for each in configs)


def special_offsets(target: Deployment, topic: str, partitions: int, timestamp: int, node_id: int = 1) -> list[int]:
    wanted = {"name": topic, "partitions": [{"partition_index": index, "timestamp": timestamp} for index in range(partitions)]}
    response = target.admin(node_id).call("list_offsets", 9, replica_id=-1, topics=[wanted])
    return [int(each["offset"]) for each in response["topics"][0]["partitions"]]


def write(run: Run) -> None:
    shape, seconds, uploaded = "--durable --no-verify --partitions 4", run.options.seconds, "kafka_server_brokertopicmetrics_remotecopybytes_total"
    # By default, a new topic's first upload waits up to ten seconds for a commit.
    with s3_server(run) as server, tiering_broker(run, server.url, {"remote.log.manager.task.interval.ms": 1000}) as target:
        rate = driver.bench(target, shape, min(seconds, 5))["produced"]["records_per_second"] / 2
        table = run.results.table("writes at half the maximum rate", UNTIERED)
        for name, configs in run.rounds("write", {"tiered": tiered(run), UNTIERED: ""}):
            before = target.metric(uploaded)
            produced = driver.bench(target, f"{shape} --rate {rate:.0f} {configs}", seconds)["produced"]
            if configs and target.metric(uploaded) == before:
                raise Failed("nothing was uploaded during the writes; raise --seconds or lower --object-mib")
            table.add("MiB/s", name, produced["mib_per_second"])
            table.add("p99, ms", name, produced["latency_ms"]["p99"])


def replay(run: Run) -> None:
    objects: set[str] = set()

    def note_object(method: str, target: str) -> Fault:
        if method == "PUT" and target.endswith(".records"):
            objects.add(target)
        return Fault.NONE

    with s3_server(run) as server, S3Proxy(server.port) as proxy, tiering_broker(run, proxy.url, NO_FSYNC) as target:
        proxy.plan = note_object
        with Backlog(target, run.options.mib, f"--partitions 1 {tiered(run, 0)}") as backlog:
            wait_until(lambda: special_offsets(target, backlog.topic, 1, LOCAL_START) == [backlog.records], "the upload", driver.seconds_for(backlog.mib), 0.2)
            proxy.delay_seconds = run.options.delay_ms / 1000
            target.anonymous_mib_max = before = target.memory_mib("RssAnon")
            threads, row = dict(run.options.override).get("remote.log.reader.threads", READER_THREADS), "replay, MiB/s"
            plain = [sys.executable, "-B", "-m", "bench.plain_gets", proxy.server_port, threads, *sorted(objects)]
            for name, _ in run.rounds("replay", {"Braid": None, PLAIN_GETS: None}):
                if name == PLAIN_GETS:
                    run.results.table(baseline=PLAIN_GETS).add(row, name, float(output_of(plain, driver.seconds_for(backlog.mib))))
                else:
                    backlog.read()
            for read in backlog.finish():
                run.results.table(baseline=PLAIN_GETS).add(row, "Braid", read.mib_per_second)
            run.results.table(baseline=PLAIN_GETS).add("additional anonymous memory, MiB", "Braid", target.anonymous_mib_max - before)
    run.results.note("The replay and the plain GETs pass through a proxy in Python, which may limit both.")


def seconds_until_in_sync(cluster: Deployment, topic: str) -> float:
    """Adds a second replica, and removes it again."""
    leader = int(cluster.admin().partitions(topic)[0]["leader_id"])
    (other,) = set(cluster.brokers) - {leader}
    admin, began = cluster.admin(leader), time.monotonic()
    if error := admin.reassign(topic, [leader, other]):
        raise Failed(f"the reassignment of {topic} failed with error {error}")
    wait_until(lambda: other in admin.partitions(topic)[0]["isr_nodes"], "the new replica", WAIT_SECONDS, 0.005)
    seconds = time.monotonic() - began
    wait_until(lambda: admin.reassign(topic, [leader]) == 0, "the second reassignment")
    wait_until(lambda: not cluster.admin(other).stored(topic), "the removal of the replica")
    return seconds


def replica(run: Run) -> None:
    def local_mib(topic: str) -> float:
        return max(int(cluster.admin(node).stored(topic).get(0, {}).get("partition_size", 0)) for node in cluster.brokers) / MIB

    options = run.options
    with s3_server(run) as server, tiering_broker(run, server.url, NO_FSYNC, 2) as cluster, contextlib.ExitStack() as stack:
        topic = stack.enter_context(Backlog(cluster, options.remote_mib + options.local_mib, f"--partitions 1 {tiered(run, options.local_mib)}")).topic
        wait_until(lambda: local_mib(topic) <= 1.5 * options.local_mib + options.object_mib, "the upload", driver.seconds_for(options.remote_mib), 0.5)
        run.settle()
        if local_mib(topic) < options.local_mib / 2:
            raise Failed("the broker has dropped its local records, as it does on a disk that is more than 80 % full")
        control = stack.enter_context(Backlog(cluster, max(round(local_mib(topic)), 1), "--partitions 1")).topic
        for name, each in run.rounds("replica", {"tiered": topic, UNTIERED: control}):
            table = run.results.table("a new replica", UNTIERED)
            table.add("local records, MiB", name, local_mib(each))
            table.add("time until it is in sync, s", name, seconds_until_in_sync(cluster, each))


def idle(run: Run) -> None:
    partitions = min(run.options.idle_partitions, 100)
    topics = [f"idle-{number}" for number in range(run.options.idle_partitions // partitions)]
    table, count = run.results.table(f"{len(topics) * partitions:,} tiered partitions"), len(topics) * partitions

    def upload_one_record_each(offset: int) -> None:
        for topic in topics:
            if len(target.admin().produce(topic, range(partitions), record_batch(timestamp=int(time.time() * 1000)))) != partitions:
                raise Failed(f"cannot write to {topic}")
        for topic in topics:
            wait_until(lambda name=topic: set(special_offsets(target, name, partitions, LAST_UPLOADED)) == {offset},  # type: ignore[misc]
                       f"the uploads of {topic}", WAIT_SECONDS + count / 10, 0.2)
        time.sleep(min(IDLE_SETTLING_SECONDS, run.options.seconds))

    with s3_server(run) as server, S3Proxy(server.port) as proxy, tiering_broker(run, proxy.url, {"log.retention.check.interval.ms": 300_000}) as target:
        for topic in topics:
            target.create(topic, partitions, {"remote.storage.enable": "true", "remote.upload.ms": 0})
        for offset, row in enumerate(("requests for a leader's first upload", "requests for a later upload")):
            before = proxy.requests.total()
            upload_one_record_each(offset)
            table.add(row, "Braid", (proxy.requests.total() - before) / count)
        for name, _ in run.rounds("idle", {"Braid": target}):
            meter, before = driver.Meter(target), proxy.requests.total()
            time.sleep(run.options.seconds)
            table.add("idle, % of a core", name, meter.core_percent())
            table.add("idle, requests", name, proxy.requests.total() - before)


CASES = {"write": write, "replay": replay, "replica": replica, "idle": idle}


def measure(run: Run) -> None:
    for case in run.options.cases:
        with run.attempt(case):
            CASES[case](run)
