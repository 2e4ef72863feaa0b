"""Groups of the classic protocol: members on connections of their own, whose answers may come when others have spoken."""

import struct

from braid_compat.strict.steps import call, every_version, late_answer, made, setup, text, together, topic_text, until, versions

NO_ID = "AAAAAAAAAAAAAAAAAAAAAA"
LAST = {api: versions(api)[-1] for api in ("join_group", "sync_group", "heartbeat", "leave_group", "describe_groups", "list_groups")}
MEMBER = [f"member_id#{number}" for number in range(40)]
PROTOCOLS = ("range", "sticky", "robin")  # best first


def subscription(*topics, of=""):
    """As consumers write it; `of` tells members apart."""
    return struct.pack(">hi", 0, len(topics)) + b"".join(map(topic_text, topics)) + struct.pack(">i", len(of)) + of.encode()


def joins(who, member="", version=LAST["join_group"], protocols=("range",), topics=("t",), answer="now", group="g", client_id=None, **more):
    """`who` is the connection, and what the client calls itself if nothing else is said."""
    offered = [each if isinstance(each, dict) else {"name": each, "metadata": subscription(*topics, of=who)} for each in protocols]
    body = {"group_id": group, "session_timeout_ms": 60_000, "rebalance_timeout_ms": 60_000, "member_id": member, "protocol_type": "consumer",
            "protocols": offered, **more}
    return call("join_group", version, body, connection=who, client_id=client_id or who, answer=answer)


def syncs(who, member, generation, assigned=(), version=LAST["sync_group"], answer="now", group="g", **more):
    """`assigned`: the members that get something."""
    body = {"group_id": group, "generation_id": generation, "member_id": member, "protocol_type": "consumer", "protocol_name": "range",
            "assignments": [{"member_id": each, "assignment": b"part %d" % place} for place, each in enumerate(assigned)], **more}
    return call("sync_group", version, body, connection=who, client_id=who, answer=answer)


def has_joined(who):
    """What it is told that asked with answer="later"."""
    return late_answer("join_group", who)


def has_synced(who):
    return late_answer("sync_group", who)


def beats(who, member, generation, version=LAST["heartbeat"], group="g", **more):
    return call("heartbeat", version, group_id=group, generation_id=generation, member_id=member, connection=who, client_id=who, **more)


def leaves(*members, version=LAST["leave_group"], group="g", who="a"):
    """Member ids, or (member id, instance id)."""
    named = [dict(zip(("member_id", "group_instance_id"), each if isinstance(each, tuple) else (each, None))) for each in members]
    return call("leave_group", version, group_id=group, member_id=named[0]["member_id"] if named else "", members=named, connection=who, client_id=who)


def described(*groups, version=LAST["describe_groups"]):
    return call("describe_groups", version, groups=groups or ("g",), include_authorized_operations=True, connection="tool")


def once(state, members=None):
    """The group is described until it is in this state, with so many members."""
    def holds(told):
        group = told["groups"]["g"]
        return group["group_state"] == state and members in (None, len(group["members"]))

    return until(holds, described())


def commits(offset=5, version=9, member="", generation=-1, group="g", topic="t", topic_id="topic_id#1", partitions=(0,), metadata="m", epoch=-1, **more):
    offsets = [{"partition_index": partition, "committed_offset": offset, "committed_leader_epoch": epoch, "committed_metadata": metadata} for partition in partitions]
    return call("offset_commit", version, group_id=group, generation_id_or_member_epoch=generation, member_id=member,
                topics=[{"name": topic, "topic_id": topic_id, "partitions": offsets}], **more)


def committed(version=9, group="g", topics=(("t", "topic_id#1"),), partitions=(0, 1), **more):
    """`topics` None: all."""
    def asked(*fields):
        return None if topics is None else [{"partition_indexes": partitions, **{field: topic[field] for field in fields}} for topic in topics]

    topics = topics and [dict(zip(("name", "topic_id"), topic)) for topic in topics]
    return call("offset_fetch", version, group_id=group, topics=asked("name"), groups=[{"group_id": group, "topics": asked("name", "topic_id")}], **more)


def fetched_in_every_version(**options):
    return [committed(version, **options) for version in versions("offset_fetch", 2 if options.get("topics", ()) is None else 1)]


# Kafka names its coordinator before that serves: a group in each of the two partitions tells when.
COORDINATOR = setup("finding the group coordinator", until(
    lambda found, told: found["error_code"] == 0 and not any(group["error_code"] for group in told["groups"].values()),
    together(call("find_coordinator", 2, key="g"), call("describe_groups", 5, groups=["g", "h"]))))
TOPIC = made({"name": "t", "num_partitions": 2})
READY = [TOPIC, COORDINATOR]

# One member, which leads: generation 1.
ALONE = [*READY, joins("a"), joins("a", MEMBER[1]), syncs("a", MEMBER[1], 1, [MEMBER[1]])]
# Two, of whom a leads: generation 2.
PAIR = [*ALONE, joins("b"), joins("b", MEMBER[2], answer="later"), once("PreparingRebalance", 2), beats("a", MEMBER[1], 1), joins("a", MEMBER[1]), has_joined("b"),
        syncs("b", MEMBER[2], 2, answer="later"), syncs("a", MEMBER[1], 2, MEMBER[1:3]), has_synced("b")]
# Two static members.
INSTANCES = [*READY, joins("a", group_instance_id="i"), syncs("a", MEMBER[1], 1, [MEMBER[1]], group_instance_id="i"),
             joins("b", group_instance_id="j", answer="later"), once("PreparingRebalance", 2), joins("a", MEMBER[1], group_instance_id="i"), has_joined("b"),
             syncs("a", MEMBER[1], 2, MEMBER[1:3], group_instance_id="i"), syncs("b", MEMBER[2], 2, group_instance_id="j")]

# For members that must outlast many first joins of other groups, each of which takes group.initial.rebalance.delay.ms.
PATIENT = {"session_timeout_ms": 300_000, "rebalance_timeout_ms": 300_000}
QUICK = {"session_timeout_ms": 6_000, "rebalance_timeout_ms": 1_000}
# Two whose patience is short, of whom a leads: generation 2, which has no assignment yet.
QUICK_PAIR = [*READY, joins("a", version=3, **QUICK), syncs("a", MEMBER[1], 1), joins("b", version=3, answer="later", **QUICK), once("PreparingRebalance", 2),
              joins("a", MEMBER[1], **QUICK), has_joined("b")]



def owned(*partitions):
    """Of t, as in a subscription."""
    return struct.pack(">i", 1) + topic_text("t") + struct.pack(f">i{len(partitions)}i", len(partitions), *partitions)


def cooperates(who, member="", generation=-1, partitions=(), **more):
    """Joins and says what it has."""
    metadata = b"\0\2" + subscription("t", of=who)[2:] + owned(*partitions) + struct.pack(">i", generation)
    return joins(who, member, protocols=[{"name": "cooperative-sticky", "metadata": metadata}], **more)


COOPERATIVE = {"protocol_name": "cooperative-sticky"}
SUBSCRIPTIONS = {
    "version 0": subscription("t"),
    "version 1": b"\0\1" + subscription("t")[2:] + owned(0),
    "version 3": b"\0\3" + subscription("t")[2:] + owned(0) + struct.pack(">i", 7) + text("rack"),
    "version 9": b"\0\x09" + subscription("t")[2:] + b"what comes then",
    "to nothing": subscription(),
}
MALFORMED_SUBSCRIPTIONS = {"version -1": b"\xff\xff" + subscription("t")[2:], "cut short": subscription("t")[:8], "empty": b"", "of another kind": b"nonsense"}


def offsets_deleted_beside(subscriptions):
    """Each subscription is that of the only member in a group of consumers, and in a group of another protocol type."""
    return [
        made({"name": "t"}, {"name": "u"}),
        COORDINATOR,
        *(together(*(joins(name, version=3, group=f"{kind}, {name}", protocol_type=kind, protocols=[{"name": "range", "metadata": metadata}], **PATIENT)
                     for name, metadata in subscriptions.items())) for kind in ("consumer", "connect")),
        *(call("offset_delete", 0, group_id=f"{kind}, {name}", topics=[{"name": topic, "partitions": [{"partition_index": 0}]} for topic in "tu"])
          for name in subscriptions for kind in ("consumer", "connect")),
        call("list_groups", LAST["list_groups"]),
    ]


ODD_JOINS = {
    "no group": {"group": ""},
    "a short session": {"session_timeout_ms": 5_999},
    "a long session": {"session_timeout_ms": 1_800_001},
    "a negative session": {"session_timeout_ms": -1},
    "no protocols": {"protocols": ()},
    "no type": {"protocol_type": ""},
    "another type": {"protocol_type": "connect"},
    "another protocol": {"protocols": ("sticky",)},
    "an unknown member": {"member": "nobody"},
    "an unknown member that is an instance": {"member": "nobody", "group_instance_id": "i"},
    "a member that is an unknown instance": {"member": MEMBER[1], "group_instance_id": "i"},
}

KNOWN, MISSING = ("t", "topic_id#1"), ("missing", "topic_id#9")
NAMED_TWICE = [  # each with a partition
    [(*MISSING, 0), (*MISSING, 0)],
    [(*MISSING, 0), (*MISSING, 1)],
    [(*KNOWN, 0), (*KNOWN, 1)],
    [(*KNOWN, 0), (*KNOWN, 0)],
    [(*KNOWN, 7), (*KNOWN, 8)],
    [(*KNOWN, 0), (*KNOWN, 7), (*KNOWN, 1)],
    [(*MISSING, 0), (*KNOWN, 0), (*MISSING, 0), (*KNOWN, 1)],
]

SCENARIOS = {
    "coordinators are found": [
        *READY,
        *(call("find_coordinator", version, key=key, key_type=kind, coordinator_keys=keys) for version in versions("find_coordinator")
          for kind in (0, 2, 3, -1) for key, keys in (("g", ["g", "h", "g"]), ("", [""]), ("x" * 300, []))),
    ],
    "a group of one in every version": [
        *READY,
        *(step for version in versions("join_group") for group, member in [(f"v{version}", MEMBER[version + 1])] for step in (
            joins("a", version=version, group=group),
            *([joins("a", member, version=version, group=group)] if version >= 4 else []),
            *(beats("a", member, 1, version=each, group=group) for each in versions("heartbeat")),
            *(syncs("a", member, 1, [member], version=each, group=group) for each in versions("sync_group")),
            *(beats("a", member, 1, version=each, group=group) for each in versions("heartbeat")),
            *(described(group, version=each) for each in versions("describe_groups")),
            *(leaves(member, version=min(version, LAST["leave_group"]), group=group) for _ in range(2)),
            *(described(group, version=each) for each in versions("describe_groups")),
        )),
        *every_version("list_groups", {}),
    ],
    "joins that are refused": [
        *READY,
        *(joins("a", version=version, **{"group": f"{name} {version}", **PATIENT, **odd}) for version in versions("join_group") for name, odd in ODD_JOINS.items()),
        *every_version("list_groups", {}),
    ],
    "joins that a group refuses": [
        *ALONE,
        *(joins("b", version=version, client_id="a", **odd) for version in versions("join_group") for odd in ODD_JOINS.values()),
        described(),
    ],
    "a member asks for what is not its": [
        *PAIR,
        *(ask("a", member, generation, version=version, **more) for ask, api in ((beats, "heartbeat"), (syncs, "sync_group")) for version in versions(api)
          for member, generation, more in ((MEMBER[1], 1, {}), (MEMBER[1], 3, {}), (MEMBER[1], -1, {}), ("", 2, {}), ("nobody", 2, {}), (MEMBER[1], 2, {"group": ""}),
                                           (MEMBER[1], 2, {"group": "h"}), (MEMBER[1], 2, {"group_instance_id": "i"}), (MEMBER[1], 2, {}))),
        *(syncs("a", MEMBER[1], 2, **{"protocol_type": kind, "protocol_name": name}, group=group) for group in ("g", "h", "")
          for kind, name in (("connect", "range"), ("consumer", "sticky"), (None, "range"), ("consumer", None), (None, None), ("", ""))),
        described(),
    ],
    "members come and go": [
        *PAIR,
        described(),
        joins("b", MEMBER[2]),  # nothing has changed
        syncs("b", MEMBER[2], 2),
        joins("b", MEMBER[2], topics=("t", "u"), answer="later"),
        once("PreparingRebalance"),
        syncs("a", MEMBER[1], 2),
        beats("a", MEMBER[1], 2),
        beats("c", MEMBER[2], 2),
        commits(member=MEMBER[1], generation=2),
        joins("a", MEMBER[1]),
        has_joined("b"),
        described(),
        joins("a", MEMBER[1]),  # its answer was lost
        joins("b", MEMBER[2], topics=("t", "u")),
        commits(member=MEMBER[1], generation=3),
        beats("a", MEMBER[1], 3),
        syncs("b", MEMBER[2], 3, answer="later"),
        syncs("a", MEMBER[1], 3, [MEMBER[1], "nobody"]),  # nothing for b
        has_synced("b"),
        described(),
        leaves(MEMBER[2]),
        beats("a", MEMBER[1], 3),
        described(),
        joins("a", MEMBER[1]),
        syncs("a", MEMBER[1], 4, [MEMBER[1]]),
        leaves(MEMBER[1], MEMBER[1], "nobody", ""),
        described(),
        joins("a", MEMBER[1]),
        joins("a"),
        joins("a", MEMBER[3]),
        described(),
    ],
    "members cooperate": [
        *READY,
        cooperates("a"),
        cooperates("a", MEMBER[1]),
        syncs("a", MEMBER[1], 1, [MEMBER[1]], **COOPERATIVE),
        cooperates("b"),
        cooperates("b", MEMBER[2], answer="later"),
        once("PreparingRebalance", 2),
        cooperates("a", MEMBER[1], 1, (0, 1)),
        has_joined("b"),
        syncs("b", MEMBER[2], 2, answer="later", **COOPERATIVE),
        syncs("a", MEMBER[1], 2, [MEMBER[1]], **COOPERATIVE),  # a gives up a partition, b has nothing yet
        has_synced("b"),
        cooperates("a", MEMBER[1], 2, (0,), answer="later"),
        once("PreparingRebalance"),
        beats("b", MEMBER[2], 2),
        commits(member=MEMBER[2], generation=2, connection="b"),
        cooperates("b", MEMBER[2], 2),
        has_joined("a"),
        syncs("a", MEMBER[1], 3, MEMBER[1:3], **COOPERATIVE),
        syncs("b", MEMBER[2], 3, **COOPERATIVE),
        described(),
    ],
    "a rebalance while others wait for their part": [
        *ALONE,
        joins("b"),
        joins("b", MEMBER[2], answer="later"),
        once("PreparingRebalance", 2),
        joins("a", MEMBER[1]),
        has_joined("b"),
        syncs("b", MEMBER[2], 2, answer="later"),
        joins("c"),
        once("CompletingRebalance"),
        joins("c", MEMBER[3], answer="later"),
        once("PreparingRebalance", 3),
        has_synced("b"),
        syncs("a", MEMBER[1], 2, MEMBER[1:4]),
        joins("b", MEMBER[2], answer="later"),
        joins("a", MEMBER[1]),
        has_joined("b"),
        has_joined("c"),
        described(),
    ],
    "member ids that are not used": [
        *ALONE,
        joins("b"),
        described(),
        beats("b", MEMBER[2], 1),
        syncs("b", MEMBER[2], 1),
        commits(member=MEMBER[2], generation=1),
        joins("b", MEMBER[2], group_instance_id="i"),
        joins("a", MEMBER[1], answer="later"),  # waits for b
        once("PreparingRebalance"),
        leaves(MEMBER[2], who="b"),
        has_joined("a"),
        described(),
        joins("b", MEMBER[2]),
    ],
    "a member id is given back unused": [*ALONE, joins("b"), leaves(MEMBER[2], who="b"), described()],
    "the only member id of a new group is returned unused": [*READY, joins("a"), once("Empty"), leaves(MEMBER[1]), described()],
    "members are known by instance": [
        *INSTANCES,
        described(),
        *(joins("c", version=version, group_instance_id="i", client_id="a") for version in versions("join_group", 5)),
        described(),
        beats("a", MEMBER[1], 2, group_instance_id="i"),
        beats("a", MEMBER[1], 2),
        syncs("a", MEMBER[1], 2, group_instance_id="i"),
        joins("a", MEMBER[1], group_instance_id="i"),
        commits(member=MEMBER[1], generation=2, group_instance_id="i"),
        leaves((MEMBER[1], "i")),
        beats("c", MEMBER[7], 2, group_instance_id="i"),
        commits(member=MEMBER[7], generation=2, group_instance_id="i"),
        joins("b", MEMBER[2]),
        leaves((MEMBER[2], "i"), (MEMBER[2], "unknown"), ("", "unknown"), ("", "j"), ("", None)),
        joins("c", MEMBER[7], group_instance_id="i", client_id="a"),
        described(),
        leaves(("", "i")),
        described(),
    ],
    "an instance calls itself something else": [*INSTANCES, joins("c", group_instance_id="j"), described()],
    "an instance that waits is replaced": [
        *INSTANCES,
        joins("b", MEMBER[2], group_instance_id="j", topics=("u",), answer="later"),
        once("PreparingRebalance"),
        joins("c", group_instance_id="j", answer="later", client_id="b"),
        has_joined("b"),
        joins("a", MEMBER[1], group_instance_id="i"),
        has_joined("c"),
        syncs("c", MEMBER[3], 3, group_instance_id="j", answer="later"),
        once("CompletingRebalance"),
        joins("b", group_instance_id="j", answer="later"),
        has_synced("c"),
        once("PreparingRebalance"),
        joins("a", MEMBER[1], group_instance_id="i"),
        has_joined("b"),
        described(),
    ],
    "the protocol is voted for": [
        *READY,
        joins("a", protocols=("range", "sticky", "robin")),
        joins("a", MEMBER[1], protocols=("range", "sticky", "robin")),
        syncs("a", MEMBER[1], 1),
        joins("b", protocols=("robin", "sticky")),
        joins("b", MEMBER[2], protocols=("robin", "sticky"), answer="later"),
        once("PreparingRebalance", 2),
        joins("c", protocols=("range",)),
        joins("c", protocols=("robin",)),
        joins("c", MEMBER[3], protocols=("robin", "sticky"), answer="later"),
        once("PreparingRebalance", 3),
        joins("a", MEMBER[1], protocols=("range", "sticky", "robin")),
        has_joined("b"),
        has_joined("c"),
        described(),
    ],
    "other protocols than the consumers'": [
        *READY,
        *(step for group, kind in (("connect", "connect"), ("odd", "consumer")) for step in (
            joins("a", group=group, protocol_type=kind, protocols=[], version=0),
            joins("a", group=group, version=0, protocol_type=kind, **{"protocols": ("range",)}),
        )),
        *every_version("list_groups", {}),
    ],
    "offsets of nobody's": [
        *READY,
        *fetched_in_every_version(),
        *(step for version in versions("offset_commit") for step in (commits(version * 10, version, epoch=version, metadata=f"by {version}"), committed())),
        *fetched_in_every_version(),
        *fetched_in_every_version(topics=None),
        *fetched_in_every_version(topics=()),
        *fetched_in_every_version(group="h"),
        *fetched_in_every_version(group="h", topics=None),
        *fetched_in_every_version(group=""),
        *fetched_in_every_version(topics=(("missing", "topic_id#9"), ("t", "topic_id#1"), ("t", "topic_id#1"), ("", NO_ID))),
        *fetched_in_every_version(partitions=(0, -1, 7, 0)),
        described(),
        *every_version("list_groups", {}, {"states_filter": ["empty"]}, {"states_filter": ["Stable"]}, {"states_filter": ["EMPTY", "nonsense"]}, {"states_filter": [" empty "]},
                       {"states_filter": [""]}, {"types_filter": ["classic"]}, {"types_filter": ["CLASSIC"]}, {"types_filter": [" classic "]}, {"types_filter": ["consumer"]},
                       {"types_filter": ["nonsense"]}, {"types_filter": [""]}),
    ],
    "what is committed": [
        *READY,
        *(step for version in versions("offset_commit") for step in (
            commits(version=version, metadata=None),
            commits(version=version, metadata=""),
            commits(version=version, metadata="x" * 4096),
            commits(version=version, metadata="x" * 4097),
            commits(version=version, metadata="ä" * 4096),
            commits(version=version, metadata="😀" * 2049),
            commits(-1, version),
            commits(-5, version),
            commits(2**63 - 1, version, epoch=7),
            committed(),
            commits(version=version, partitions=(0, 2, -1, 1)),
            commits(version=version, topic="missing", topic_id="topic_id#9"),
            commits(version=version, topic="", topic_id=NO_ID),
            commits(version=version, partitions=()),
            call("offset_commit", version, group_id="g"),
            commits(version=version, group=f"new {version}", generation=0),
            commits(version=version, group=f"new {version}", generation=-1, member="nobody"),
            commits(version=version, generation=0),
            commits(version=version, generation=-1, member="nobody"),
            commits(version=version, generation=-2),
            commits(version=version, retention_time_ms=100_000),
        )),
        *fetched_in_every_version(topics=None),
    ],
    "offsets of the group without a name": [
        *READY,
        *(step for version in versions("offset_commit") for step in (commits(version, version, group=""), committed(group=""))),
        *(call("delete_groups", version, groups_names=[""]) for version in versions("delete_groups")),
    ],
    "topics are named twice": [
        *READY,
        commits(),
        *(call("offset_commit", version, group_id="g", generation_id_or_member_epoch=-1, member_id="", topics=[
            {"name": name, "topic_id": topic, "partitions": [{"partition_index": partition, "committed_offset": 5, "committed_metadata": ""}]} for name, topic, partition in topics])
          for version in versions("offset_commit") for topics in NAMED_TWICE),
        *(committed(version, topics=[topic[:2] for topic in topics], partitions=(0,)) for version in versions("offset_fetch") for topics in NAMED_TWICE),
        *(step for topics in NAMED_TWICE for step in (
            commits(partitions=(0, 1)),
            call("offset_delete", 0, group_id="g", topics=[{"name": name, "partitions": [{"partition_index": partition}]} for name, _, partition in topics]))),
        call("metadata", 12, topics=[{"name": None, "topic_id": "topic_id#9"}] * 2),
        call("delete_topics", 6, topics=[{"name": None, "topic_id": "topic_id#9"}] * 2, timeout_ms=60_000),
    ],
    "who may commit": [
        *PAIR,
        *(commits(version=version, member=member, generation=generation, **more) for version in versions("offset_commit")
          for member, generation, more in ((MEMBER[1], 2, {}), (MEMBER[2], 2, {}), (MEMBER[1], 1, {}), (MEMBER[1], 3, {}), (MEMBER[1], -1, {}), ("", -1, {}), ("", 2, {}), ("nobody", 2, {}),
                                           (MEMBER[1], 2, {"group_instance_id": "i"}), ("", -1, {"group_instance_id": "i"}))),
        *(call("offset_fetch", version, groups=[{"group_id": "g", "member_id": member, "member_epoch": epoch, "topics": None}]) for version in versions("offset_fetch", 8)
          for member in (MEMBER[1], "nobody", None, "") for epoch in (2, 1, -1)),
        *fetched_in_every_version(require_stable=True),
    ],
    "several groups are asked about": [
        *READY,
        commits(),
        commits(group="h", partitions=(1,)),
        *(call("offset_fetch", version, groups=groups) for version in versions("offset_fetch", 8) for groups in (
            [], [{"group_id": each, "topics": None} for each in ("g", "h", "none", "", "g")],
            [{"group_id": each, "topics": [{"name": "t", "topic_id": "topic_id#1", "partition_indexes": [0, 1]}]} for each in ("h", "g")])),
        *(described("g", "h", "none", "", "g", version=version) for version in versions("describe_groups")),
        *every_version("describe_groups", {"groups": []}, {"groups": ["none"], "include_authorized_operations": False}),
    ],
    "offsets are deleted": [
        made({"name": "t", "num_partitions": 2}, {"name": "u"}),
        COORDINATOR,
        commits(partitions=(0, 1)),
        commits(topic="u"),
        *(call("offset_delete", 0, group_id=group, topics=[{"name": name, "partitions": [{"partition_index": each} for each in partitions]} for name, partitions in topics])
          for group in ("none", "", "g") for topics in ([], [("missing", [0])], [("t", [7])], [("t", [0, 7]), ("missing", [0])], [("t", [0])], [("u", [])], [("u", [0]), ("t", [1])])),
        committed(topics=None),
        described(),
    ],
    "offsets of topics in use are not deleted": [
        *PAIR,
        commits(member=MEMBER[1], generation=2, partitions=(0, 1)),
        *(call("offset_delete", 0, group_id="g", topics=[{"name": name, "partitions": [{"partition_index": 0}]}]) for name in ("t", "missing")),
        committed(),
        leaves(*MEMBER[1:3]),
        once("Empty"),
        call("offset_delete", 0, group_id="g", topics=[{"name": "t", "partitions": [{"partition_index": 0}]}]),
        committed(),
    ],
    "groups are deleted": [
        *ALONE,
        commits(group="h"),
        *(call("delete_groups", version, groups_names=names) for version in versions("delete_groups") for names in (["g", "none", "none"], ["g", ""])),
        leaves(MEMBER[1]),
        *(step for version in versions("delete_groups") for step in (
            commits(group="h"), call("delete_groups", version, groups_names=["h", "g", "h"]), committed(group="h"), described("h", "g"))),
        call("delete_groups", 2, groups_names=[]),
        joins("a", MEMBER[1]),
        call("list_groups", 5),
    ],
    "what members subscribe to keeps its offsets": offsets_deleted_beside(SUBSCRIPTIONS),
    "malformed subscriptions keep all offsets": offsets_deleted_beside(MALFORMED_SUBSCRIPTIONS),
    "whoever does not join again is left out": [*QUICK_PAIR, syncs("a", MEMBER[1], 2, MEMBER[1:3]), syncs("b", MEMBER[2], 2), joins("a", MEMBER[1], **QUICK), beats("b", MEMBER[2], 2), described()],
    "a leader that assigns nothing is removed": [*QUICK_PAIR, syncs("b", MEMBER[2], 2, answer="later"), has_synced("b"), beats("a", MEMBER[1], 2),
                                                 joins("b", MEMBER[2], **QUICK), described()],
    "a silent member is removed": [*READY, joins("a", version=3, **QUICK), syncs("a", MEMBER[1], 1), commits(member=MEMBER[1], generation=1), once("Empty"), beats("a", MEMBER[1], 1),
                                   committed(), commits(7), committed()],
    "an id that is not used is not waited for": [*ALONE, joins("b", **QUICK), joins("a", MEMBER[1]), joins("b", MEMBER[2])],
    "a topic goes with its offsets": [
        *READY,
        commits(partitions=(0, 1)),
        call("delete_topics", 6, topics=[{"name": "t"}], timeout_ms=60_000),
        until(lambda told: told["groups"]["g"]["topics"] == {}, committed(topics=None)),
        TOPIC,
        committed(),
        committed(10),
    ],
}
