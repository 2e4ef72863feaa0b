"""Apache Kafka and Braid side by side: started with the same configuration, asked the same at the same time."""

import dataclasses
import json
import os
import subprocess
import threading
import time

from harness import braid, fetched, kafka, servers
from steps import APIS, NONE_YET, ROOT, SOON, SOON_EARLIER, Call, call, until
from symbols import Symbols

SETTINGS = {
    "auto.create.topics.enable": "true",
    "default.replication.factor": "1",
    "group.initial.rebalance.delay.ms": "0",
    "num.partitions": "2",
    "offsets.topic.num.partitions": "2",
    "offsets.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "2",
    "share.coordinator.state.topic.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "2",
    "transaction.state.log.replication.factor": "1",
}
KINDS = (kafka.Kafka, braid.BraidUnderTest)
FOLDER = fetched.WORK.parent / "side_by_side"
PATIENCE_SECONDS = 60  # for what must come to hold
LATE_SECONDS = 5  # for an answer that the other side has given
POLL_SECONDS = 0.02
METRICS, GROUP = 16, 32  # types of resources
SETTLED, SETTLED_GROUP = "consumer.session.timeout.ms", "settled"  # a key of a group that nobody is in
HEARTBEATS = {"share": ("share_group_heartbeat", 1), "streams": ("streams_group_heartbeat", 0)}  # for members that LeaveGroup cannot remove
CLASSES = ROOT / "compat-tests/codec_conformance/java/conformance"


def start(kind, folder=FOLDER):
    """Its port. What runs in its folder already, such as brokers of a run that was cut off, ends."""
    servers.stop(folder / kind.name)
    return servers.start(kind, folder / kind.name, 1, 0, SETTINGS)[0]


def speaker():
    """The command of the program that speaks to brokers in JSON by Kafka's own classes."""
    fetched.needs("javac", "openjdk-17-jdk-headless")
    jars, sources = kafka.jars(), sorted(CLASSES.glob("*.java"))
    with fetched.folder("kafka_classes", *sources) as (place, stale):
        if stale:
            fetched.build(["javac", "--release", "17", "-d", place / "classes", "-cp", jars, *sources])
    return ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", f"{place / 'classes'}{os.pathsep}{jars}", "conformance.Main", "converse"]


def removals_of(metadata, resources):
    """The calls that leave none of it."""
    topics = [topic["name"] for topic in metadata["topics"].values() if not topic["is_internal"]]
    if topics:
        yield Call("delete_topics", 5, {"topic_names": topics, "timeout_ms": 60_000})
    for resource in resources["config_resources"].values():
        if resource["resource_name"] != SETTLED_GROUP:
            yield Call("alter_configs", 2, {"resources": [{**resource, "configs": []}]})


class Brokers:
    """Both, and one scenario's view of them. `ports` names brokers that run already, Kafka's first; 0: one is started for us."""

    def __init__(self, ports=(0, 0), folder=FOLDER):
        self._folder = folder
        self._speaker = subprocess.Popen(speaker(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._started = []
        self._settled = 0
        self._symbols = [Symbols() for _ in ports]
        self.requests = 0
        try:
            self.ports = [port or self._start(kind) for kind, port in zip(KINDS, ports)]
        except BaseException:
            self.close()
            raise
        self.begin()
        self.ask(until(lambda answer: answer["error_code"] == 0, call("init_producer_id", 4, transactional_id=None, transaction_timeout_ms=60_000)))

    def _start(self, kind):
        self._started.append(kind)
        return start(kind, self._folder)

    def close(self):
        self._speaker.stdin.close()
        self._speaker.wait(timeout=PATIENCE_SECONDS)
        self._speaker.stdout.close()
        for kind in self._started:
            servers.stop(self._folder / kind.name)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def begin(self):
        """A new scenario: no groups, no topics, no configuration of groups and client metrics, no connections, no ids."""
        self._forget_groups()
        self._line([])
        self._symbols = [Symbols() for _ in self.ports]
        known = self._exchange([[Call("metadata", 9, {"topics": None}), Call("list_config_resources", 1, {"resource_types": [METRICS, GROUP]})]] * len(self.ports))
        removals = [list(removals_of(*answers)) for answers in known]
        if any(removals):
            self._exchange(removals)
            self.settle()
        self._symbols = [Symbols() for _ in self.ports]

    def _forget_groups(self):
        """Their members leave, also those that were only told their ids, and they go with what they have committed."""
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            listings = self._everywhere(Call("list_groups", 0, {}, "cleaner"))
            groups = [list(answer["groups"]) for answer in listings]
            if not any(groups):
                return
            if time.monotonic() > end:
                raise RuntimeError(f"these groups do not end: {groups}")
            described = self._exchange([[Call("describe_groups", 0, {"groups": names}, "cleaner")] for names in groups])
            members = [{member["member_id"] for group in answer["groups"].values() for member in group["members"]} | symbols.known("member_id")
                       for symbols, (answer,) in zip(self._symbols, described)]
            self._exchange([[Call("leave_group", 3, {"group_id": name, "members": [{"member_id": member} for member in sorted(ids)]}, "cleaner") for name in names]
                            for names, ids in zip(groups, members)])
            self._exchange([[Call(*HEARTBEATS[kind], {"group_id": name, "member_id": member, "member_epoch": -1}, "cleaner")
                             for name in names for kind in HEARTBEATS if kind == listed["groups"][name]["protocol_type"] for member in sorted(ids)]
                            for names, ids, listed in zip(groups, members, listings)])
            self._exchange([[Call("delete_groups", 0, {"groups_names": names}, "cleaner")] for names in groups])
            threading.Event().wait(POLL_SECONDS)

    def ask(self, step):
        """What each side answers to each call of a step: a list a side."""
        end = time.monotonic() + PATIENCE_SECONDS
        answers = self._exchange([step.calls] * len(self.ports))
        while step.holds and not all(step.holds(*side) for side in answers) and time.monotonic() < end:
            threading.Event().wait(POLL_SECONDS)
            waiting = [() if step.holds(*side) else step.calls for side in answers]
            answers = [new or old for new, old in zip(self._exchange(waiting), answers)]
        return self._complete(step.calls, answers)

    def _complete(self, calls, answers):
        """What one side has said soon may still be on its way from the other."""
        end = time.monotonic() + LATE_SECONDS
        while time.monotonic() < end:
            late = [{place for place, told in enumerate(side) if told == NONE_YET} for side in answers]
            missing = [sorted(side - set.intersection(*late)) for side in late]
            if not any(missing):
                break
            told = self._exchange([[dataclasses.replace(calls[place], answer=SOON_EARLIER) for place in side] for side in missing])
            for side, places, some in zip(answers, missing, told):
                for place, answer in zip(places, some):
                    side[place] = answer
        return answers

    def settle(self):
        """Waits until what was decided is known everywhere in Kafka: its broker follows the controller's log. When it knows a later change, it knows
        what came before; when it knows one behind that, it has acted on it too."""
        for _ in range(2):
            self._settled += 1
            value = str(45_000 + self._settled % 15_000)
            resource = {"resource_type": GROUP, "resource_name": SETTLED_GROUP}
            change = {"name": SETTLED, "config_operation": 0, "value": value}
            self._everywhere(Call("incremental_alter_configs", 1, {"resources": [{**resource, "configs": [change]}]}))
            asked = Call("describe_configs", 4, {"resources": [{**resource, "configuration_keys": [SETTLED]}]})
            end = time.monotonic() + PATIENCE_SECONDS
            while any(answer["results"][0]["configs"][SETTLED]["value"] != value for answer in self._everywhere(asked)):
                if time.monotonic() > end:
                    raise RuntimeError("a change of configuration never showed")

    def _everywhere(self, call):
        return [answers[0] for answers in self._exchange([[call]] * len(self.ports))]

    def _exchange(self, calls):
        """Sends all calls of all sides, then reads all answers."""
        line = [self._words(port, symbols, each) for port, symbols, side in zip(self.ports, self._symbols, calls) for each in side]
        answers = iter(self._line(line) if line else [])
        return [[symbols.told(each.api, next(answers)) for each in side] for symbols, side in zip(self._symbols, calls)]

    def _words(self, port, symbols, call):
        words = {"port": port, "connection": call.connection}
        if call.answer == SOON_EARLIER:
            words |= {"answer": SOON}
        elif call.answer != "earlier":
            body = symbols.asked(call.body)
            words |= {"answer": call.answer, "api": APIS[call.api][0], "version": call.version, "client_id": call.client_id, "bytes" if isinstance(body, str) else "body": body}
        return words

    def _line(self, calls):
        self._speaker.stdin.write(json.dumps(calls) + "\n")
        self._speaker.stdin.flush()
        self.requests += sum("api" in each for each in calls)
        answers = json.loads(self._speaker.stdout.readline())
        if answers[:1] and isinstance(answers[0], str) and answers[0].startswith("fault"):
            raise ValueError(f"{answers[0]} of {json.dumps(calls)[:2000]}")
        return answers
