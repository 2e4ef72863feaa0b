"""The random part of the soak: a sequence of operations that the seed picks, on the cluster and on a single broker."""

import abc
import collections
import contextlib
import itertools
import pathlib
import random
import re
import shlex
import shutil
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Mapping

from bucket_contents import Uploaded, flip_bit, offsets_of, survey
from harness.schema_client import Fields
from harness.transaction_calls import Refused
from random_clients import SHORT_TIMEOUT_MS, Clients
from random_operator import Operator, delete_all, delete_records
from random_restore import DAMAGES, Restore, await_verified
from random_site import EARLIEST, LOCAL_START, MirrorOvertaken, Site, Topic, configure, now_ms, patiently
from record_model import ALL_OFFSETS, Rule
from single_site import SingleSite

TOPICS = 4
PAUSE_SECONDS = 0.15
# The weights of the operations. Those of REPEATABLE also happen between a snapshot and its rollback.
REPEATABLE = {"write": 30, "read": 16, "alter_rule": 12, "alter_tiering": 4, "begin_transaction": 3, "end_transaction": 5, "grow": 1, "delete_records": 1}
ANYWHERE = REPEATABLE | {"check": 5, "add_kind": 3, "promote": 3, "untier": 1, "retire": 4}
NEEDED_KINDS = {"promote": "mirrored", "alter_tiering": "tiered", "untier": "tiered"}
SINGLE_FAULTS = {"crash": 2, "bucket_outage": 1, "full_disk": 1, "clock_jump": 1}

Operation = Callable[[Topic], bool | None]  # False if it did not apply


class RandomRun(abc.ABC):
    """`report` takes each finding. The run then goes on with new topics, so that one fault of the broker does not hide the others."""

    def __init__(self, seed: str, weights: Mapping[str, int], report: Callable[[str], None]) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self.chance, self.report = random.Random(seed), report
        self._seed, self._weights, self._steps = seed, weights, itertools.count()

    def use(self, site: Site) -> None:
        self.site, self.clients = site, Clients(site, self.chance)
        self.operator = operator = Operator(site, self.clients, self.chance)
        operations: list[Operation] = [self.clients.write, self.clients.read, self.clients.begin_transaction, site.check, operator.add_kind, operator.untier,
                                       operator.alter_rule, operator.alter_tiering, operator.grow, operator.delete_records, operator.reassign,
                                       operator.drain, operator.promote, operator.retire]
        self.operations = {each.__name__: each for each in operations}
        self.operations["end_transaction"] = lambda _: self.clients.end_transaction()

    @abc.abstractmethod
    def start_over(self) -> None:
        """Discards all topics."""

    def step(self, weights: Mapping[str, int]) -> None:
        name, = self.chance.choices(list(weights), list(weights.values()))
        topic = self.chance.choice(self.site.having(NEEDED_KINDS.get(name, "")) or self.site.topics)
        self.site.note(f"{name} {topic.name}")
        self.counts[name] += self.operations[name](topic) is not False

    def run(self, stopped: threading.Event) -> None:
        while not stopped.is_set():
            self.chance.seed(f"{self._seed}/{next(self._steps)}")  # a choice that depends on timing then affects only its own step
            self.attempt(self._create if len(self.site.topics) < TOPICS else lambda: self.step(self._weights))
            time.sleep(PAUSE_SECONDS)
        while self.site.topics:
            self.attempt(lambda: self.operator.retire(self.site.topics[0]))

    def _create(self) -> None:
        self.clients.write(self.operator.create())
        self.counts["create"] += 1

    @contextlib.contextmanager
    def dropping_overtaken_mirror(self) -> Iterator[None]:
        try:
            yield
        except MirrorOvertaken as stopped:
            self.counts["overtaken mirror"] += 1
            self.operator.delete(stopped.topic)

    def attempt(self, action: Callable[[], object]) -> None:
        try:
            with self.dropping_overtaken_mirror():
                action()
        except (AssertionError, Refused) as failure:
            self.site.note(traceback.format_exc())
            callers = [frame.name for frame in traceback.extract_tb(failure.__traceback__) if frame.name not in ("attempt", "step", "<lambda>")]
            self.report(f"{self.site.name}, in {callers[0]}: {failure}")
            self.start_over()

    def check_all(self) -> None:
        self.clients.end_transaction()
        for topic in self.site.topics:
            self.site.await_rule(topic)
            self.site.check(topic)


class ClusterRun(RandomRun):
    """Its faults come from another thread, which holds `bucket_lock` during an outage of the bucket."""

    def __init__(self, site: Site, seed: int, report: Callable[[str], None]) -> None:
        super().__init__(f"{seed}/cluster", ANYWHERE | {"reassign": 5, "drain": 1, "restore": 2}, report)
        self.bucket_lock, self._numbers = threading.Lock(), itertools.count()
        self.use(site)
        self.operations["restore"] = lambda _: self._restore()

    def start_over(self) -> None:
        self.site.topics.clear()
        self.clients.restart()
        for session in (self.site.source, self.site.session):
            delete_all(session, self.site.name)

    def _restore(self) -> bool:
        """A rehearsal on a spare broker, while the cluster goes on."""
        self.check_all()
        if not (uploads := survey(self.site)):
            return False
        name = f"spare{next(self._numbers)}"
        with self.bucket_lock, contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, self.site.bucket / name, ignore_errors=True)
            spare = stack.enter_context(contextlib.closing(SingleSite(name, self.site.bucket, self.site.source_port, self.chance)))
            spare.broker.start()
            Restore(self.site, uploads, spare, self.chance, self.report).run("none")
            spare.stop_and_verify()
        return True


class SingleRun(RandomRun):
    site: SingleSite

    def __init__(self, directory: pathlib.Path, source_port: int, seed: int, has_faults: bool, report: Callable[[str], None]) -> None:
        self._faults = SINGLE_FAULTS if has_faults else {}
        super().__init__(f"{seed}/single", ANYWHERE | self._faults | {"roll_back": 2, "restore": 2, "lose_objects": 2 * has_faults}, report)
        self._bucket, self._source_port, self._numbers = directory / "single-bucket", source_port, itertools.count()
        self._use_new_broker()

    def close(self) -> None:
        self.site.close()

    def _use_new_broker(self) -> None:
        self.use(site := SingleSite(f"single{next(self._numbers)}", self._bucket, self._source_port, self.chance, bool(self._faults)))
        for each in (site.crash, site.bucket_outage, site.full_disk, site.clock_jump, self.roll_back, self.restore, self.lose_objects):
            self.operations[each.__name__] = lambda _, operation=each: operation()  # type: ignore[misc]
        site.broker.start()

    def start_over(self) -> None:
        delete_all(self.site.source, "single")
        self.site.close()
        shutil.rmtree(self._bucket)
        self._use_new_broker()

    def _some_steps(self, weights: Mapping[str, int], count_max: int) -> None:
        for _ in range(self.chance.randint(1, count_max)):
            with contextlib.suppress(MirrorOvertaken):  # a later check meets it again
                self.step(weights)
            time.sleep(PAUSE_SECONDS)

    def _survey(self) -> list[Uploaded]:
        self.site.heal()
        self.check_all()
        return survey(self.site)

    def _adopt(self) -> None:
        def is_adopted() -> bool:
            code, result = self.site.command("remote", "adopt")
            if code != 0 and "error" not in result:
                self._follow_advice(result)
            if code == 0:
                self._delete_missing_records(" ".join(result["warnings"]))
            return code == 0

        patiently(is_adopted, "the adoption")

    def _delete_missing_records(self, warnings: str) -> None:
        """The model is not told, because a rule must have removed these records already."""
        topics = {topic.name: topic for topic in self.site.topics}
        for name, index, end in re.findall(r"(\S+)-(\d+): the objects below offset (\d+) are missing", warnings):
            if name in topics and "mirrored" not in topics[name].kinds:  # a copy follows its source's log start
                delete_records(self.site.session, name, int(index), int(end))

    def _drop_overtaken_mirrors(self) -> None:
        for topic in self.site.having("mirrored"):
            with self.dropping_overtaken_mirror():
                self.site.raise_if_overtaken(topic)

    def _follow_advice(self, refusal: Fields) -> None:
        site, conflicts = self.site, [row for row in refusal["uploads"] if row["action"] == "conflict"]
        topics = {topic.name: topic for topic in site.topics}
        commands = re.findall(r"`braid (topic alter .*?)`", " ".join(refusal["problems"]))
        for command in commands:
            site.command(*shlex.split(command))
        expired = [(row, int(end)) for row in conflicts for end in re.findall(r"below offset (\d+) have expired", row["reason"])]
        for row, end in expired:  # the model is not told, because a rule must have removed these records already
            if "mirrored" not in topics[row["topic"]].kinds:  # a copy follows its source's log start
                delete_records(site.session, row["topic"], row["partition"], end)
        self._drop_overtaken_mirrors()
        if commands or expired or len(site.topics) < len(topics):
            return
        assert conflicts and not any(row["topic"] in topics for row in conflicts), f"adoption is refused: {conflicts or refusal['problems']}"
        site.command("remote", "adopt", "--discard", "conflicting")  # the uploads of mirrors that were deleted above

    def roll_back(self) -> bool:
        """The broker returns to a snapshot of its volume. It must keep all that the snapshot, the bucket or a mirror's source has."""
        site = self.site
        if not self._survey():
            return False
        site.await_deliveries()  # a second delivery after the rollback would conflict with the upload of the first
        if self.chance.random() < 0.5:
            self.clients.begin_transaction(self.chance.choice(site.topics))
        rules = {topic.name: topic.rule for topic in site.topics}
        kept = {value for topic in site.topics for each in topic.model.partitions for value, record in each.records.items() if record.outcome != "open"}
        site.take_snapshot()
        self._some_steps(REPEATABLE | self._faults, 25)
        ends = {(each.topic.name, each.partition): each.offsets.stop for each in self._survey()}
        site.note("rolling back")
        site.start_on_snapshot()
        time.sleep(self.chance.uniform(0, SHORT_TIMEOUT_MS / 1000))
        self._adopt()
        self.clients.restart()
        for topic in site.topics:
            topic.model.advance(now_ms())
            topic.committed.clear()
            topic.copies.clear()
            topic.has_dropped_local = True
            if "tiered" not in topic.kinds:
                topic.model.rules.insert(0, rules[topic.name])
            if "mirrored" not in topic.kinds:
                self._recover(topic, ends, kept)
        self.check_all()
        await_verified(site)
        return True

    def _recover(self, topic: Topic, uploaded_ends: Mapping[tuple[str, int], int], kept: set[str]) -> None:
        self.operator.create_partitions(topic)
        for index, partition in enumerate(topic.model.partitions):
            partition.report_lost(ALL_OFFSETS[uploaded_ends.get((topic.name, index), 0):], kept)
            self.site.await_stable(topic, index)
            partition.resolve_losses(self.site.check_partition(topic, index))
        if not topic.refuses_rule:
            configure(self.site.session, topic.name, topic.rule.configs())

    def restore(self) -> bool:
        """The broker is destroyed, and a new one continues with what the bucket has."""
        if not (uploads := self._survey()):
            return False
        old = self.site
        old.kill()
        delete_all(old.source, old.name)
        old.close()
        self._use_new_broker()
        damage = Restore(old, uploads, self.site, self.chance, self.report).run(self.chance.choice(DAMAGES) if self._faults else "none")
        self.counts[f"restore with {damage}"] += damage != "none"
        for topic in self.site.topics:
            self.clients.configure_share_group(topic)
            while topic.gaps:
                index, gap = topic.gaps.popitem()
                self.operator.delete_before(topic, index, min(gap.stop, self.site.offset(topic, index)))
        await_verified(self.site)
        shutil.rmtree(self._bucket / old.name)
        return True

    def lose_objects(self) -> bool:
        """One object or the whole bucket is lost while the broker is down. Local records must survive, and verify must name the others."""
        site, uploads = self.site, self._survey()
        site.kill()
        destroyed = self._destroy([each for each in uploads if each.objects()], uploads)
        site.broker.start()
        lost = [(each, range(max(offsets.start, site.offset(each.topic, each.partition, EARLIEST)),
                             min(offsets.stop, site.offset(each.topic, each.partition, LOCAL_START)))) for each, offsets in destroyed]
        site.note(f"  only in the bucket: {[(each.topic.name, each.partition, offsets) for each, offsets in lost]}")
        self._some_steps({"write": 1, "alter_tiering": 2}, 12)
        problems = str(site.command("remote", "verify")[1])
        for each, offsets in lost:
            if offsets and site.offset(each.topic, each.partition, EARLIEST) < offsets.stop:
                assert f"{each.topic.name}-{each.partition}" in problems, f"verify does not name {offsets} of {each.topic.name}-{each.partition}: {problems}"
                self._give_up(each.topic, each.partition, offsets.stop)
        time.sleep(self.chance.uniform(0, 3))
        with contextlib.suppress(MirrorOvertaken):
            self.check_all()
        if destroyed:
            self._adopt()
        self._drop_overtaken_mirrors()  # they no longer follow the deletion of lost records on their source
        await_verified(site)
        return bool(destroyed)

    def _destroy(self, victims: list[Uploaded], uploads: list[Uploaded]) -> list[tuple[Uploaded, range]]:
        if not victims:
            return []
        damage, victim = self.chance.choice(("emptied bucket", "lost object", "damaged object")), self.chance.choice(victims)
        path = self.chance.choice(victim.objects())
        self.counts[damage] += 1
        self.site.note(f"  {damage}: {path}")
        if damage == "emptied bucket":
            shutil.rmtree(self._bucket / self.site.name)
            return [(each, ALL_OFFSETS) for each in uploads]
        if damage == "lost object":
            path.unlink()
        else:
            flip_bit(path, self.chance)
        return [(victim, offsets_of(path))]

    def _give_up(self, topic: Topic, index: int, end: int) -> None:
        """A mirror's records are deleted on its source, which a compacted topic would refuse."""
        if topic.refuses_rule:
            self.operator.set_rule(topic, Rule())
        self.operator.delete_before(topic, index, end)
