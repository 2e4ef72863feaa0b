#!/usr/bin/env python3
"""Runs the clients' own suites against Braid, or against Apache Kafka itself, and writes build/compat/report.html and results.json.

A suite that ran whole also leaves build/compat/BROKER/SUITE.json. Only --publish and --page change tracked files. Ends with 1 if Braid does worse than Kafka
in a test that is not listed, or if a listed one passes; with 77 if no test could be run on this machine."""

import argparse
import collections
import concurrent.futures
import dataclasses
import fnmatch
import json
import os
import pathlib
import re
import shlex
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))
os.environ.setdefault("BRAID_CLIENTS_WORK", str(HERE.parents[1] / "build/suites"))

import go
import judging
import kafka_applications
import kafka_tools
import librdkafka
import node_rdkafka
import page
import recorded
import report
import rust_rdkafka
import scope
import whole_run
from harness import fetched
from harness.cluster import Cluster
from harness.products import LAYOUT_AND_LOOPS, LAYOUT_VALUES, Braid, Kafka
from progress import Progress, say
from suite import FAIL, PASS, Result, Suite

SUITES = {suite.name: suite for suite in (librdkafka.Librdkafka, go.FranzGo, go.KafkaGo, node_rdkafka.NodeRdkafka, rust_rdkafka.RustRdkafka,
                                          kafka_tools.KafkaTools, librdkafka.ConsumerProtocol, kafka_applications.KafkaApplications)}
BROKERS = (Braid.name, Kafka.name)
GIVEN = "given"  # in place of a name in BROKERS, for a broker that is running already
NOT_RUN = 77

# What every suite's broker is told, Kafka and Braid alike.
SETTINGS = {
    "auto.create.topics.enable": "true",
    "default.replication.factor": "1",
    "group.initial.rebalance.delay.ms": "0",
    "num.partitions": "4",
    "offsets.topic.replication.factor": "1",
    "group.share.min.record.lock.duration.ms": "1000",
    "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.replication.factor": "1",
}
# In addition, for several brokers. Each is in a rack of its own and serves the consumers of that rack.
CLUSTER_SETTINGS = {
    "broker.rack": "RACK{id}",  # as librdkafka's test 0101 expects
    "default.replication.factor": "3",
    "offsets.topic.replication.factor": "3",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "share.coordinator.state.topic.replication.factor": "3",
    "transaction.state.log.replication.factor": "3",
}
AUTHORIZER_SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}


def run_suite(suite, product, tests, brokers_min=1):
    """Yields a Result per test, as they end. Tests that need the same broker share one."""
    profiles = {}
    for test in tests:
        own = suite.profile(test) | (AUTHORIZER_SETTINGS if test.startswith(suite.with_authorizer) else {})
        owner = test if test in suite.with_own_broker else None
        profiles.setdefault((max(suite.brokers(test), brokers_min), tuple(sorted(own.items())), owner), []).append(test)
    for number, ((count, profile, _), sharing) in enumerate(profiles.items()):
        folder = whole_run.WORK / product.name / suite.name / f"broker-{number}"
        settings = {**SETTINGS, **(CLUSTER_SETTINGS if count > 1 else {}), **suite.broker_settings("{port}"), **dict(profile)}
        try:
            # In a session of their own, the brokers outlast Ctrl-C until the running tests have ended.
            cluster = Cluster(count, settings, etcd_members=int(count > 1), product=product, first_id=suite.node_id, first_port=suite.port, directory=folder,
                              start_new_session=True)
        except AssertionError as reason:
            yield from (Result(suite.name, test, FAIL, 0, f"no broker: {str(reason)[-200:]}") for test in sharing)
            continue
        with cluster:
            first = cluster.brokers[suite.node_id]
            suite.restart_broker = first.kill_and_restart
            yield from run_tests(suite, sharing, first.address, folder.parent / "logs")


def run_tests(suite, tests, broker, logs):
    """Side by side; then what failed for no known reason once more, alone: many tests measure time."""
    suite.furnish(broker)
    logs.mkdir(parents=True, exist_ok=True)
    failed = []
    pool = concurrent.futures.ThreadPoolExecutor(suite.streams)
    try:
        for ended in concurrent.futures.as_completed([pool.submit(one, suite, test, broker, logs) for test in tests]):
            result = ended.result()
            judged, = judging.judge([result])
            if judged.worse and judged.wrong:
                say(f"{suite.name}: {result.test} {result.outcome} {result.seconds} s {result.detail}; it will run again")
                failed.append(result)
            else:
                yield result
    finally:
        pool.shutdown(cancel_futures=True)  # Ctrl-C waits only for the running tests
    for first in failed:
        result = one(suite, first.test, broker, logs, ".again")
        result.repeated = True
        if result.outcome == PASS:
            result.detail = f"passed when it ran alone; before: {first.detail}"
        yield result


def one(suite, test, broker, logs, suffix=""):
    log = logs / (re.sub(r"[^\w.#-]+", "_", test)[:150] + suffix + ".log")
    log.unlink(missing_ok=True)
    return suite.result(test, broker, log)


@dataclasses.dataclass
class Plan:
    """A built suite and the tests to run."""

    suite: Suite
    tests: list[str]
    reasons: dict[str, str]  # for every test of the suite, why it is out of scope, or an empty string
    left_out: dict[str, str]  # the chosen tests that cannot run on a given broker, and why


def selection(asked: argparse.Namespace) -> list[scope.Rule] | None:
    """The rules of which a test must match one, or None for all tests."""
    if not asked.quick and not asked.everyday:
        return None
    return [*scope.rules("everyday.tsv"), *(scope.rules("quick.tsv") if asked.quick else [])]


def plan(name: str, asked: argparse.Namespace) -> Plan:
    """Raises fetched.NotRun."""
    suite = SUITES[name]()
    say(f"{name}: fetching and building (minutes the first time)")
    suite.prepare()
    rules, chosen = scope.rules("out_of_scope.tsv"), selection(asked)
    reasons = {test: rule.reason if (rule := scope.first(rules, name, test)) else "" for test in suite.tests()}
    tests = [test for test, reason in reasons.items()
             if not reason and fnmatch.fnmatchcase(test, asked.tests) and (chosen is None or scope.first(chosen, name, test))]
    left_out = {test: why for test in tests if asked.bootstrap_server and (why := suite.needs_control(test))}
    tests = [test for test in tests if test not in left_out]
    suite.prepare_tests(tests)
    return Plan(suite, tests, reasons, left_out)


def is_standard(asked: argparse.Namespace) -> bool:
    """The recorded results are those of the default layout and of the number of brokers that each test needs."""
    return bool(not asked.bootstrap_server and not asked.cluster and asked.layout in ("commitlog", "hybrid"))


def run(planned: Plan, asked: argparse.Namespace, revision: str, progress: Progress) -> list[Result]:
    suite, results = planned.suite, []
    if asked.bootstrap_server:
        outcomes = run_tests(suite, planned.tests, asked.bootstrap_server, whole_run.WORK / GIVEN / suite.name / "logs")
    else:
        product = Kafka() if asked.on == Kafka.name else Braid(defaults={**LAYOUT_AND_LOOPS, "storage.layout": asked.layout})
        outcomes = run_suite(suite, product, planned.tests, 3 if asked.cluster else 1)
    for result in outcomes:
        results.append(result)
        progress.note(result)
    if is_standard(asked) and asked.tests == "*" and selection(asked) is None:
        outside = {test: reason for test, reason in planned.reasons.items() if reason}
        whole_run.save(asked.on, whole_run.WholeRun(suite.name, suite.version, revision, int(time.time()), results, outside))
    if asked.publish:
        if asked.on == "braid":
            recorded.update(suite.name, suite.version, planned.reasons, results, revision)
        else:
            scope.keep_of_kafka(results)
        page.write()
    return results


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev compat", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suites", nargs="*", metavar="SUITE", help=f"of {', '.join(SUITES)} (default: all)")
    parser.add_argument("--quick", action="store_true", help="about five minutes after the builds: the everyday selection, and some tests of every other feature")
    parser.add_argument("--on", choices=BROKERS, default="braid")
    parser.add_argument("-b", "--bootstrap-server", metavar="HOST:PORT", help="test this plaintext broker, without the tests that need control of it")
    parser.add_argument("--disposable-cluster", action="store_true", help="confirms that the suites may change and delete anything on that broker")
    parser.add_argument("--layout", choices=LAYOUT_VALUES, default="commitlog", help="Braid's storage.layout")
    parser.add_argument("--cluster", action="store_true", help="three brokers for every test; those that assume one will fail")
    parser.add_argument("--tests", default="*", help="a pattern of names, as in a shell")
    parser.add_argument("--everyday", action="store_true", help="the selection that `./dev test suite` runs")
    parser.add_argument("--format", choices=("text", "json"), default="text", help="of the summary on standard output")
    parser.add_argument("--publish", action="store_true", help="record the results in braid.tsv or kafka_4_4.tsv, and in docs/reference/compatibility.md")
    parser.add_argument("--page", action="store_true", help="run nothing; only write docs/reference/compatibility.md from the tables")
    asked = parser.parse_intermixed_args(arguments)
    if unknown := set(asked.suites) - set(SUITES):
        parser.error(f"no such suite: {', '.join(sorted(unknown))}")
    if asked.publish and not is_standard(asked):
        parser.error("--publish needs the default layout, and excludes --bootstrap-server and --cluster")
    if asked.bootstrap_server:
        if not re.fullmatch(r"[^\s,]+:\d+", asked.bootstrap_server) or asked.cluster or (asked.on, asked.layout) != ("braid", "commitlog"):
            parser.error("--bootstrap-server takes one HOST:PORT, and excludes --on, --cluster and --layout")
        if not asked.disposable_cluster:
            parser.error("the clients' suites change the cluster's configuration and leave topics behind, so --bootstrap-server needs --disposable-cluster; "
                         "`braid compat` is safe on a cluster that is in use")
        asked.on = GIVEN
    return asked


def main(arguments: list[str]) -> int:
    asked = parse(arguments)
    if asked.page:
        page.write()
        return 0
    plans, not_run, chosen = [], {}, selection(asked)
    for name in dict.fromkeys(asked.suites or SUITES):
        if chosen is not None and not any(rule.suite == name for rule in chosen):
            continue
        try:
            plans.append(plan(name, asked))
        except fetched.NotRun as reason:
            not_run[name] = str(reason)
            say(f"{name}: not run: {reason}")
    for each in plans:
        for why, count in collections.Counter(each.left_out.values()).items():
            not_run[f"{each.suite.name}, {count} of its tests ({why})"] = "the runner has not started the broker"
    plans = [each for each in plans if each.tests]
    revision = recorded.revision() if asked.on == "braid" else ""
    progress = Progress(sum(len(each.tests) for each in plans))
    say(f"{progress.total} tests on {asked.on}")
    results: list[Result] = []
    for each in plans:
        try:
            results += run(each, asked, revision, progress)
        except fetched.NotRun as reason:  # Kafka itself is fetched when it is first started
            not_run[each.suite.name] = str(reason)
    whole = report.Run(asked.on, revision, shlex.join(["./dev", "compat", *arguments]), progress.seconds(),
                       {each.suite.name: each.suite.version for each in plans}, not_run, results)
    path = report.write(whole, whole_run.WORK)
    judged = whole.judged()
    say(f"the report is {path}")
    print(json.dumps(report.as_json(whole)) if asked.format == "json" else "\n".join([*page.summary(judged, not_run), report.headline(whole)]))
    if not results:
        return NOT_RUN
    return 1 if asked.on != "kafka" and any(each.wrong for each in judged) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
