"""Groups of the classic protocol."""

from __future__ import annotations

from braid_compat.checks.context import Context, errors_in, only
from braid_compat.checks.core.samples import noise
from braid_compat.checks.groups import REBALANCING, SESSION_MS, Group, Member, settle
from braid_compat.checks.offsets import NO_OFFSET, commit, commit_body, expect_accepted, expect_committed
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic, require_deletion
from braid_compat.client.routing import polls
from braid_compat.protocol.codec import Fields
from braid_compat.protocol.errors import values_of
from braid_compat.results import CORE

GROUPS = Feature("consumer groups", CORE)
MEMBER_APIS = ("find_coordinator", "join_group", "sync_group", "heartbeat", "leave_group", "offset_commit")
STATIC_VERSIONS = {"join_group": 5, "sync_group": 3, "heartbeat": 3, "leave_group": 3, "offset_commit": 7}
STALE = ("ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", REBALANCING)  # after each of these, a client joins again
SHORT_SESSION_MS = 6000  # the lowest that Kafka allows by default
DEFAULT_SESSION_MS = 45_000  # of Kafka's consumer
HEARTBEAT_SECONDS = 0.1
UNREPORTED_LIMIT_BYTES = 280_000  # a quarter of it is still more than a length of 16 bits can express


def settled_group(context: Context, member_count: int, topic: str | None = None, session_ms: int = SESSION_MS) -> Group:
    group = Group(context, topic or create_topic(context, 3))
    for _ in range(member_count):
        group.add(session_ms=session_ms)
    settle(group)
    return group


def expect_rebalance(*groups: Group) -> None:
    """Settles groups in which something has changed."""
    before = [group.plan["generation_id"] for group in groups]
    settle(*groups)
    for group, old in zip(groups, before):
        group.context.require(group.plan["generation_id"] > old, "generation_id", group.plan["generation_id"], f"more than {old}")


def expect_stable(context: Context, members: list[Member], seconds: float = 0) -> None:
    """Sends heartbeats for this long, and at least one."""
    for _ in polls(seconds):
        for member in members:
            context.expect("errors", errors_in(member.heartbeat()), [])


def follower_of(group: Group) -> Member:
    return next(each for each in group.members if not each.is_leader)


def expect_shared_state(context: Context, group: str, nodes: list[int]) -> None:
    """Each of these brokers must accept a commit of the group, and know that of the one before."""
    require_deletion(context, "groups")
    partition = create_topic(context), 0
    topics = [{"name": partition[0], "partition_indexes": [0]}]
    for offset, (writer, reader) in enumerate(zip(nodes, nodes[1:] + nodes[:1]), 1):
        context.ok("offset_commit", node=writer, **commit_body(group, {partition: offset}))
        fetched = context.ok("offset_fetch", node=reader, group_id=group, topics=topics, groups=[{"group_id": group, "topics": topics}])
        context.expect(f"offset at coordinator {reader} after a commit at coordinator {writer}", list(values_of(fetched, "committed_offset")), [offset])


@GROUPS.scenario("all brokers name the same coordinator", "Consumers cannot find their group, or its members end up on different brokers.")
def coordinator(context: Context) -> None:
    """Brokers that share the state of all groups may name different ones."""
    names = [context.name("group") for _ in range(3)]

    def agree() -> None:
        found: dict[str, set[int]] = {name: set() for name in names}
        for node in context.cluster.brokers:
            for _ in context.every_version("find_coordinator"):
                for keys in [names] if context.client.version_of("find_coordinator") >= 4 else [[name] for name in names]:
                    response = context.ok("find_coordinator", node=node, key=keys[0], coordinator_keys=keys)
                    results = {each.get("key", keys[0]): each for each in response.get("coordinators", [response])}
                    context.expect("keys", sorted(results), sorted(keys))
                    for key, each in results.items():
                        context.require(each["node_id"] in context.cluster.brokers, "node_id", each["node_id"], "one of the brokers")
                        context.expect("address", (each["host"], each["port"]), context.cluster.address(each["node_id"]))
                        found[key].add(each["node_id"])
        for name, nodes in found.items():
            if len(nodes) > 1:
                expect_shared_state(context, name, sorted(nodes))

    context.eventually(agree)


@GROUPS.scenario("members join, commit and leave in every version", "Consumers of some client versions get no partitions, or the wrong ones.")
def life_cycle(context: Context) -> None:
    partition = create_topic(context, 3), 0
    groups = [Group(context, partition[0]) for _ in context.every_version(*MEMBER_APIS)]
    firsts = [group.add() for group in groups]
    settle(*groups)
    for group, first in zip(groups, firsts):
        first.commit({partition: 1})
        expect_committed(context, group.id, {partition: 1})
    seconds = [group.add() for group in groups]
    expect_rebalance(*groups)
    for group, first, second in zip(groups, firsts, seconds):
        expect_committed(context, group.id, {partition: 1})
        second.commit({partition: 2})
        first.leave()
        context.expect_error(first.heartbeat(), "UNKNOWN_MEMBER_ID")
    expect_rebalance(*groups)
    for group, second in zip(groups, seconds):
        second.leave()
        expect_committed(context, group.id, {partition: 2})


@GROUPS.scenario("a group grows, shrinks and starts again", "Partitions are unassigned or assigned twice after scaling, or a restart loses the position.")
def scaling(context: Context) -> None:
    group = settled_group(context, 3, create_topic(context, 4))
    offsets = {(group.topic, index): 10 + index for index in range(3)}
    for member, (partition, offset) in zip(group.members, offsets.items()):
        member.commit({partition: offset})
    for _ in range(9):
        group.add()
    expect_rebalance(group)
    follower_of(group).leave()
    expect_rebalance(group)
    next(each for each in group.members if each.is_leader).leave()
    group.add()
    expect_rebalance(group)
    for member in list(group.members):
        member.leave()
    expect_committed(context, group.id, offsets)
    context.eventually(lambda: commit(context, group.id, {(group.topic, 0): 0}))  # as a tool resets the offsets of a stopped application
    group.add()
    settle(group)
    expect_committed(context, group.id, {**offsets, (group.topic, 0): 0}, connection="restart")


@GROUPS.scenario("a member that was replaced cannot commit", "A consumer that has lost its partitions overwrites the offsets of their new owner.")
def fencing(context: Context) -> None:
    group = settled_group(context, 2)
    partition, (current, gone), old = (group.topic, 0), group.members, group.plan["generation_id"]
    gone.leave()
    expect_rebalance(group)
    for offset, _ in enumerate(context.every_version("offset_commit", "heartbeat", "sync_group"), 1):
        current.commit({partition: offset})
        context.expect_error(current.try_commit({partition: 100}, old), *STALE)
        context.expect_error(gone.try_commit({partition: 101}), *STALE)
        context.expect_error(context.call("offset_commit", **commit_body(group.id, {partition: 102})), *STALE)
        context.expect_error(current.heartbeat(old), *STALE)
        context.expect_error(gone.heartbeat(), *STALE)
        context.expect_error(gone.call("sync_group", generation_id=old, member_id=gone.id, protocol_type="consumer", protocol_name=gone.protocol), *STALE)
        expect_committed(context, group.id, {partition: offset})
    expect_stable(context, [current])


@GROUPS.scenario("a rebalance waits for a busy member and its commit", "Each rebalance assigns partitions twice, or makes consumers repeat records.")
def slow_member(context: Context) -> None:
    group = settled_group(context, 1)
    busy, new, offsets = group.members[0], group.add(), {(group.topic, 0): 5}

    def is_told() -> None:
        new.step()
        context.expect_error(busy.heartbeat(), REBALANCING)

    context.eventually(is_told)
    for _ in range(20):
        context.pause(HEARTBEAT_SECONDS)
        is_told()
    expect_accepted(context, busy.try_commit(offsets), offsets)
    expect_rebalance(group)
    expect_committed(context, group.id, offsets)


@GROUPS.scenario("a crashed member is removed after its session timeout", "The partitions of a crashed consumer are never reassigned.")
def expiry(context: Context) -> None:
    group = Group(context, create_topic(context, 2))
    survivor, crashed = group.add(), group.add(session_ms=SHORT_SESSION_MS)
    settle(group)
    group.members.remove(crashed)
    expect_stable(context, [survivor], 1)
    expect_rebalance(group)
    context.expect_error(crashed.heartbeat(), *STALE)


@GROUPS.scenario("heartbeats keep a member beyond its session timeout", "Healthy consumers are thrown out, or their group rebalances again and again.")
def heartbeats(context: Context) -> None:
    topic = create_topic(context, 2)
    groups = [Group(context, topic) for _ in context.every_version("heartbeat")]
    members = [group.add(session_ms=10_000) for group in groups]
    settle(*groups)
    for member in members:
        member.commit({(topic, 0): 1})
    context.client.close()  # membership does not depend on a connection
    expect_stable(context, members, members[0].session_ms / 1000 + 1)
    for member in members:
        member.commit({(topic, 1): 2})
        expect_committed(context, member.group.id, {(topic, 0): 1, (topic, 1): 2})


@GROUPS.scenario("a member can ask for a rebalance", "New subscriptions and partitions are never assigned, and cooperative rebalancing does not finish.")
def rejoining(context: Context) -> None:
    """Kafka stores a group as one record, which has each member's metadata and assignment, and must fit into message.max.bytes."""
    group, limit = settled_group(context, 2), int(context.cluster.topic_defaults.get("max.message.bytes") or UNREPORTED_LIMIT_BYTES)
    for user_data in (b"", noise(min(200_000, limit // 4)), b"owned partitions"):
        follower = follower_of(group)
        follower.user_data = user_data
        follower.join()
        expect_rebalance(group)
    next(each for each in group.members if each.is_leader).join()  # as when it notices new partitions
    expect_rebalance(group)


@GROUPS.scenario("the group uses an assignor that all members have", "A rolling change of partition.assignment.strategy stops the group.")
def protocols(context: Context) -> None:
    topic = create_topic(context, 2)
    consumers, workers = Group(context, topic), Group(context, topic, "connect")

    def expect_protocol(expected: str) -> None:
        settle(consumers, workers)
        context.expect("protocol_name", consumers.plan["protocol_name"], expected)

    consumers.add(("sticky", "range"))
    workers.add(("sessioned", "default"))
    workers.add(("sessioned", "default"))
    expect_protocol("sticky")
    old = consumers.add(("range",))
    expect_protocol("range")
    stranger = Member(consumers, ("roundrobin",), None, old.session_ms)
    response = stranger.call("join_group", **stranger.join_body())
    if errors_in(response) == ["MEMBER_ID_REQUIRED"]:
        context.member_ids.add(response["member_id"])
        response = stranger.call("join_group", **{**stranger.join_body(), "member_id": response["member_id"]})
    context.expect_error(response, "INCONSISTENT_GROUP_PROTOCOL")
    old.leave()
    expect_protocol("sticky")


@GROUPS.scenario("a static member restarts without a rebalance", "Consumers with group.instance.id cause rebalances, or two of them share an identity.")
def static_members(context: Context) -> None:
    for api, lowest in STATIC_VERSIONS.items():
        context.require_version(api, lowest)
    partition = create_topic(context, 2), 0
    groups = [Group(context, partition[0]) for _ in context.every_version(*STATIC_VERSIONS, lowest=STATIC_VERSIONS)]
    for group in groups:
        group.add(instance_id="first", session_ms=DEFAULT_SESSION_MS)
        group.add(instance_id="second", session_ms=DEFAULT_SESSION_MS)
    settle(*groups)
    for group in groups:
        generation = group.plan["generation_id"]
        for old in list(group.members):
            group.members.remove(old)
            new = group.add(instance_id=old.instance_id, session_ms=old.session_ms)
            settle(group)
            context.expect("generation_id", new.generation, generation)
            new.commit({partition: 1})
            context.expect_error(old.heartbeat(), "FENCED_INSTANCE_ID")
            context.expect_error(old.try_commit({partition: 2}), "FENCED_INSTANCE_ID")
        expect_committed(context, group.id, {partition: 1})
        removed = group.members.pop()  # as an admin client does it, which knows no member id
        context.expect("errors", errors_in(removed.call("leave_group", members=[{"member_id": "", "group_instance_id": removed.instance_id}])), [])
    expect_rebalance(*groups)


@GROUPS.scenario("a group is described with its members", "Monitoring and kafka-consumer-groups.sh show wrong members or assignments.",
                 optional_apis=("describe_groups",))
def description(context: Context) -> None:
    def described() -> Fields:
        return only(context.ok("describe_groups", groups=[group.id])["groups"])

    def is_described() -> None:
        expect_stable(context, group.members)
        own = described()
        context.expect("the group", [own[field] for field in ("group_id", "group_state", "protocol_type", "protocol_data")],
                       [group.id, "Stable", "consumer", "range"])
        context.expect("members", sorted((each["member_id"], each["member_metadata"], each["member_assignment"]) for each in own["members"]),
                       sorted((each.id, each.metadata("range"), each.assignment) for each in group.members))

    group = settled_group(context, 2)
    for _ in context.every_version("describe_groups"):
        context.eventually(is_described)
    group.members[0].commit({(group.topic, 0): 1})
    for member in list(group.members):
        member.leave()
    context.eventually(lambda: context.expect("state and members", ((own := described())["group_state"], own["members"]), ("Empty", [])))


@GROUPS.scenario("active and stopped groups are listed", "Monitoring and tools miss groups.", optional_apis=("list_groups",))
def listing(context: Context) -> None:
    active = settled_group(context, 1)
    stopped = Group(context, active.topic)
    commit(context, stopped.id, {(active.topic, 0): 1})

    def expect_listed(expected: dict[str, str], states: tuple[str, ...] = ()) -> None:
        expect_stable(context, active.members)
        own = [each for each in context.ok("list_groups", states_filter=list(states))["groups"] if each["group_id"].startswith(context.prefix)]
        context.expect("groups", {each["group_id"] for each in own}, set(expected))  # several brokers may list the same group
        for each in own:
            context.expect("group_state", each.get("group_state", expected[each["group_id"]]), expected[each["group_id"]])
            context.require(each["protocol_type"] in ("consumer", "consumer" if each["group_id"] == active.id else ""), "protocol_type",
                            each["protocol_type"], "consumer")

    for _ in context.every_version("list_groups"):
        context.eventually(lambda: expect_listed({active.id: "Stable", stopped.id: "Empty"}))
        if context.client.version_of("list_groups") >= 4:
            expect_listed({active.id: "Stable"}, states=("Stable",))


@GROUPS.scenario("only a stopped group can be deleted", "A running application loses its offsets, or a deleted group keeps them.",
                 optional_apis=("delete_groups",))
def deletion(context: Context) -> None:
    active = settled_group(context, 1)
    partition = active.topic, 0
    active.members[0].commit({partition: 1})
    for _ in context.every_version("delete_groups"):
        stopped = Group(context, active.topic)
        commit(context, stopped.id, {partition: 2})
        results = context.call("delete_groups", groups_names=[active.id, stopped.id])["results"]
        context.expect("results", {each["group_id"]: errors_in(each) for each in results}, {active.id: ["NON_EMPTY_GROUP"], stopped.id: []})
        expect_committed(context, stopped.id, {partition: NO_OFFSET})
        expect_committed(context, active.id, {partition: 1})
        expect_stable(context, active.members)
    active.members[0].leave()
    context.eventually(lambda: context.ok("delete_groups", groups_names=[active.id]))
    expect_committed(context, active.id, {partition: NO_OFFSET})
