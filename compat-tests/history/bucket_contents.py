"""What a site has in its bucket, and damage to it."""

import collections
import pathlib
import random
from typing import NamedTuple

from harness.schema_client import Fields
from random_site import EARLIEST, LAST_TIERED, Site, Topic, patiently


class Uploaded(NamedTuple):
    """The committed uploads of one partition. More may follow."""

    topic: Topic
    partition: int
    offsets: range
    topic_folder: pathlib.Path

    def objects(self) -> list[pathlib.Path]:
        """Without those that overlap another one, because a crash may have left either of them uncommitted."""
        found = {path: offsets_of(path) for path in self.topic_folder.glob(f"*/{self.partition}/*.records")}
        copies = collections.Counter(offset for offsets in found.values() for offset in offsets)
        return sorted(path for path, offsets in found.items() if offsets[-1] in self.offsets and all(copies[offset] == 1 for offset in offsets))

    def manifests(self) -> list[pathlib.Path]:
        """Oldest first."""
        return sorted(self.topic_folder.glob(f"*/{self.partition}/manifests/*.manifest"), key=lambda path: path.name)


def offsets_of(path: pathlib.Path) -> range:
    return range(*map(int, path.name.split("-")[:2]))


def flip_bit(path: pathlib.Path, chance: random.Random) -> None:
    content = bytearray(path.read_bytes())
    content[int(chance.random() * len(content))] ^= 1 << chance.randrange(8)
    path.write_bytes(content)


def survey(site: Site) -> list[Uploaded]:
    """Waits until the bucket's catalog has the present topics and their rules, which brokers save in the background."""
    tiered = site.having("tiered")
    rows: dict[str, Fields] = {}

    def is_saved(topic: Topic) -> bool:
        row, rule = rows.get(topic.name), {"retention.ms": "-1", "retention.bytes": "-1"} if topic.refuses_rule else topic.rule.configs()
        has_rule = row is not None and any(each.items() <= row["configs"].items() for each in (rule, topic.rule.configs()))
        return row is not None and has_rule and (row["partitions"], bool(row["views"])) == (len(topic.indexes), "viewed" in topic.kinds)

    def is_current() -> bool:
        rows.clear()
        rows.update({row["topic"]: row for row in site.command("remote", "list")[1].get("topics", ()) if row["cluster"] == site.name})
        return all(is_saved(topic) or site.raise_if_overtaken(topic) for topic in tiered) and (len(site.brokers) > 1 or len(rows) == len(tiered))

    patiently(is_current, f"the catalog of {site.name} to be current")
    found = [Uploaded(topic, index, range(site.offset(topic, index, EARLIEST), site.offset(topic, index, LAST_TIERED) + 1),
                      site.bucket / site.name / rows[topic.name]["topic_id"]) for topic in tiered for index in topic.indexes]
    site.note(f"  uploaded: {[(each.topic.name, each.partition, each.offsets) for each in found]}")
    return found
