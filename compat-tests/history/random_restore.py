"""Restores a site's tiered topics on a new broker, from a bucket that may be damaged."""

import copy
import pathlib
import random
import re
from collections.abc import Callable, Mapping, Sequence

from bucket_contents import Uploaded, flip_bit, offsets_of
from harness.schema_client import Fields
from random_clients import group_of
from random_site import EARLIEST, Site, patiently
from record_model import ALL_OFFSETS

DAMAGES = ("none", "damaged manifest", "damaged object", "lost object", "unreadable object", "interruption")


class Restore:
    """The target gets copies of the topics' models. `report` takes the findings after which the run can go on."""

    def __init__(self, source: Site, uploads: Sequence[Uploaded], target: Site, chance: random.Random, report: Callable[[str], None]) -> None:
        self._source, self._uploads, self._target, self._chance, self._report = source, uploads, target, chance, report
        target.topics = copy.deepcopy(source.having("tiered"))
        self._topics = {topic.name: topic for topic in target.topics}
        self._selection = "--from", source.name, *(self._topics if len(source.brokers) > 1 else ())
        self._command = "remote", "restore", *self._selection, *(["--all"] if len(source.brokers) == 1 else []), "--replication-factor", "1"
        self._destroyed: dict[tuple[str, int], range] = {}

    def run(self, damage: str) -> str:
        """Returns the damage that was possible."""
        victims = [each for each in self._uploads if damage != "none" and each.objects()]
        if victims:
            self._inflict(damage, self._chance.choice(victims))
        is_verified = self._target.command("remote", "verify", *self._selection)[0] == 0
        options = ["--skip-lost"] if victims and damage != "interruption" else []
        code, result = self._target.command(*self._command, *options, timeout_seconds=10 if damage == "unreadable object" else 30)
        assert code == 0, f"the restore failed (damage: {damage}): {result.get('problems') or result}"
        self._accept_losses(result)
        assert not (is_verified and any(topic.gaps for topic in self._target.topics)), "verify passed, but the restore has lost records"
        ends = {(row["topic"], row["partition"]): row["end_offset"] for row in result["partitions"]}
        for (name, index), end in ends.items():
            self._topics[name].judge(f"{name}-{index}, restored up to offset {end} (damage: {damage})", index, [], ALL_OFFSETS[end:])
        self._check_copiers(ends)
        for topic in self._target.topics:
            topic.kinds -= {"mirrored", "scheduled"}
            topic.has_dropped_local = True
            topic.committed.clear()
            topic.copies.clear()
            for index, partition in enumerate(topic.model.partitions):
                self._target.await_stable(topic, index)
                partition.resolve_losses(self._target.check_partition(topic, index))
        if len(self._source.brokers) == 1:
            self._check_uncovered(result)
        return damage if victims else "none"

    def _inflict(self, damage: str, victim: Uploaded) -> None:
        path = victim.manifests()[-1] if damage == "damaged manifest" else self._chance.choice(victim.objects())
        self._target.note(f"  {damage}: {victim.topic.name}-{victim.partition}, {path}")
        if damage.endswith("object"):
            self._destroyed[victim.topic.name, victim.partition] = offsets_of(path)
        if damage == "interruption":
            self._interrupt(path)
        elif damage.startswith("damaged"):
            flip_bit(path, self._chance)
        else:
            path.unlink()
            if damage == "unreadable object":
                path.symlink_to(path.name)  # each read fails, as if the store responded with 500

    def _interrupt(self, path: pathlib.Path) -> None:
        hidden = path.rename(self._target.bucket.with_suffix(".hidden"))
        code, _ = self._target.command(*self._command)
        hidden.rename(path)
        if code != 0 and self._target.command("remote", "verify")[0] == 0:
            self._report("verify passes although a restore is unfinished")

    def _accept_losses(self, result: Fields) -> None:
        """A report excuses only what was never uploaded, or what this test has destroyed."""
        for each in self._uploads:
            partition = self._topics[each.topic.name].model.partitions[each.partition]
            partition.report_lost(ALL_OFFSETS[each.offsets.stop:])
            if any(line.startswith(f"{each.topic.name}-{each.partition}: its objects were found without") for line in result["warnings"]):
                partition.allow_unfinished_upload(max(each.offsets.start, each.offsets.stop))
        for name, index, first, last in re.findall(r"(\S+)-(\d+): the offsets (\d+) to (\d+) ", "\n".join(result["warnings"])):
            lost, topic = range(int(first), int(last) + 1), self._topics[name]
            # After a failed write, retention deletes objects that the last manifest still lists.
            start = next(each.offsets.start for each in self._uploads if (each.topic.name, each.partition) == (name, int(index)))
            needed = {offset for offset in lost if offset >= start}
            assert needed <= set(self._destroyed.get((name, int(index)), ())), f"the restore gave up {lost} of {name}-{index}, which the bucket has"
            topic.model.partitions[int(index)].report_lost(lost)
            topic.gaps[int(index)] = lost

    def _check_copiers(self, ends: Mapping[tuple[str, int], int]) -> None:
        for topic in self._target.topics:
            for each in topic.copies:
                origin = self._topics.get(each.input_topic)
                if origin and each.output.offset >= ends[topic.name, each.output_index] and each.output_index not in topic.gaps:
                    position = self._target.session.committed(group_of(origin, "copier"), origin.name, each.input_index)
                    if self._target.offset(origin, each.input_index, EARLIEST) <= each.input.offset < position:
                        self._report(f"a restored group continues at {position}, after an input whose output in {topic.name} is lost: {each}")
                        return

    def _check_uncovered(self, result: Fields) -> None:
        untiered = {topic.name for topic in self._source.topics} - set(self._topics)
        if unnamed := untiered - {row["topic"] for row in result.get("uncovered_topics", ())}:
            self._report(f"the restore does not name the topics that the bucket lacks: {sorted(unnamed)}")


def await_verified(site: Site) -> None:
    patiently(lambda: site.command("remote", "verify")[0] == 0, f"`braid remote verify` to pass on {site.name}")
