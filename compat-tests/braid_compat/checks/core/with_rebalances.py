"""Members that leave, crash, stall, reconnect or restart while their group is rebalancing."""

from __future__ import annotations

import itertools

from braid_compat.checks.context import Context, errors_in, only
from braid_compat.checks.core.consumer_groups import (
    DEFAULT_SESSION_MS,
    GROUPS,
    SHORT_SESSION_MS,
    STALE,
    STATIC_VERSIONS,
    expect_rebalance,
    follower_of,
)
from braid_compat.checks.groups import ASSIGNING, JOINING, REBALANCING, STABLE, SYNCING, Group, Member, settle
from braid_compat.checks.offsets import NO_OFFSET, commit, commit_body, expect_committed
from braid_compat.checks.topics import create_topic
from braid_compat.client.routing import polls

SHORT_REBALANCE_MS = 6000
OUTLASTED_SESSION_MS = 8000


def start(groups: list[Group]) -> None:
    """The first rebalance is a set-up step, because the scenarios of consumer_groups.py judge it."""
    with groups[0].context.set_up("joining a group"):
        settle(*groups)


def settled_groups(context: Context, *sessions_ms: tuple[int, ...]) -> list[Group]:
    """A group for each tuple, which has the session timeouts of its members."""
    topic = create_topic(context, 3)
    groups = [Group(context, topic) for _ in sessions_ms]
    for group, own in zip(groups, sessions_ms):
        for session_ms in own:
            group.add(session_ms=session_ms)
    start(groups)
    return groups


def expect_waiting(group: Group, awaited: Member) -> None:
    """Runs the other members once. They must be waiting for `awaited`, which only sends a heartbeat."""
    others = [each for each in group.members if each is not awaited]
    for member in others:
        member.step()
    group.context.expect_error(awaited.heartbeat(), REBALANCING)
    group.context.expect("states of the other members", {each.state for each in others}, {JOINING})


def begin_rebalance(group: Group, awaited: Member, session_ms: int = DEFAULT_SESSION_MS) -> None:
    """Adds a member, and returns when all but `awaited` have joined again."""
    group.add(session_ms=session_ms, rebalance_ms=awaited.rebalance_ms)
    group.context.eventually(lambda: expect_waiting(group, awaited))


def begin_assignment(group: Group) -> Member:
    """Starts a rebalance, and returns the leader when the others are waiting for its assignment. It sends none before the next settle()."""
    def are_waiting() -> Member:
        for member in group.members:
            member.step()
        group.context.expect("states of the members", sorted(each.state for each in group.members), sorted([ASSIGNING, *[SYNCING] * (len(group.members) - 1)]))
        return next(each for each in group.members if each.state == ASSIGNING)

    group.is_leader_stalled = True
    group.add(session_ms=DEFAULT_SESSION_MS, rebalance_ms=group.members[0].rebalance_ms)
    leader = group.context.eventually(are_waiting)
    group.context.pause(0.1)  # the followers' requests are on their way
    group.is_leader_stalled = False
    return leader


def prompt_seconds(context: Context) -> float:
    """A rebalance that takes longer has waited for a session to expire. Brokers may put off its end for a few seconds, to gather members."""
    return min(context.cluster.timeout, DEFAULT_SESSION_MS / 3000)


@GROUPS.scenario("a rebalance does not wait for a member that has left", "When several consumers stop or start together, the others pause for a timeout.")
def leaving(context: Context) -> None:
    before_join, after_join, before_assignment, before_sync = groups = settled_groups(context, *[(DEFAULT_SESSION_MS,) * 2] * 4)
    begin_rebalance(before_join, awaited := before_join.members[0])
    awaited.leave()
    begin_rebalance(after_join, after_join.members[0])
    after_join.members[1].reconnect()
    after_join.members[1].leave()
    begin_assignment(before_assignment).leave()
    begin_assignment(before_sync)
    (follower := follower_of(before_sync)).reconnect()
    follower.leave()
    settle(*groups, seconds=prompt_seconds(context))


@GROUPS.scenario("a rebalance does not wait for an id that was given back", "A consumer that stops while it is starting delays the next rebalance.")
def returned_id(context: Context) -> None:
    group, = settled_groups(context, (DEFAULT_SESSION_MS,))
    group.add(session_ms=DEFAULT_SESSION_MS).abandon_id()
    group.add()
    settle(group, seconds=prompt_seconds(context))


@GROUPS.scenario("a rebalance does not wait beyond the session of a dead member", "A consumer that crashes during a rebalance stops its group for minutes.")
def crashing(context: Context) -> None:
    topic = create_topic(context, 3)
    before_join, before_assignment, before_first_join = groups = [Group(context, topic) for _ in range(3)]
    before_first_join.add()
    before_join.add()
    crashed = before_join.add(session_ms=SHORT_SESSION_MS)
    before_assignment.add(session_ms=SHORT_SESSION_MS)
    start(groups)
    begin_rebalance(before_join, crashed)
    before_join.members.remove(crashed)
    before_assignment.members.remove(leader := begin_assignment(before_assignment))
    newcomer = before_first_join.add(session_ms=SHORT_SESSION_MS)
    newcomer.join()  # it is given a member id, and never uses it
    before_first_join.members.remove(newcomer)
    context.pause(0.1)
    before_first_join.add()
    settle(*groups)
    for member in (crashed, leader):
        context.expect_error(member.heartbeat(), *STALE)


@GROUPS.scenario("a group becomes empty when its last members vanish", "The offsets of a stopped application cannot be reset, nor its group deleted.")
def emptying(context: Context) -> None:
    crashed, left, mixed = groups = settled_groups(context, (SHORT_SESSION_MS,), (DEFAULT_SESSION_MS,), (SHORT_SESSION_MS, DEFAULT_SESSION_MS))
    offsets = {(crashed.topic, 0): 1}
    begin_assignment(left)
    for member in list(left.members):
        member.reconnect()
        member.leave()
    mixed.members[1].leave()  # the rebalance then waits for a member that has crashed
    for group in groups:
        context.eventually(lambda group=group: commit(context, group.id, offsets),  # type: ignore[misc]
                           crashed.members[0].session_ms / 1000 + prompt_seconds(context))
        expect_committed(context, group.id, offsets)


@GROUPS.scenario("a stuck member is dropped after the rebalance timeout", "One consumer that hangs in its processing stops its whole group.")
def stalling(context: Context) -> None:
    topic = create_topic(context, 2)
    before_join, before_assignment = groups = [Group(context, topic) for _ in range(2)]
    for group in groups:
        group.add(session_ms=DEFAULT_SESSION_MS, rebalance_ms=SHORT_REBALANCE_MS)
    start(groups)
    begin_rebalance(before_join, before_join.members[0])
    stuck = [before_join.members[0], begin_assignment(before_assignment)]
    for member in stuck:
        member.group.members.remove(member)

    def are_dropped() -> None:
        for member in stuck:
            member.heartbeat()  # its background thread is alive
            member.group.members[0].step()
        context.expect("states of the other members", [group.members[0].state for group in groups], [STABLE, STABLE])

    context.eventually(are_dropped, SHORT_REBALANCE_MS / 1000 + prompt_seconds(context))
    settle(*groups)
    for member in stuck:
        context.expect_error(member.try_commit({(topic, 0): 1}), *STALE)


@GROUPS.scenario("a rebalance may take longer than the session timeout", "Healthy consumers are thrown out while one finishes a long batch.")
def outlasting(context: Context) -> None:
    """The members that wait for JoinGroup cannot send heartbeats."""
    group, = settled_groups(context, (OUTLASTED_SESSION_MS,) * 2)
    busy = group.members[0]
    begin_rebalance(group, busy, busy.session_ms)
    for _ in polls(busy.session_ms / 1000 + 1):
        expect_waiting(group, busy)
    ids = [each.id for each in group.members[:2]]
    expect_rebalance(group)
    context.expect("member ids", [each.id for each in group.members[:2]], ids)


@GROUPS.scenario("a rebalance survives new members and lost connections", "Consumers hang or get no partitions when a rebalance is disturbed.")
def disturbances(context: Context) -> None:
    joined, rejoining, resyncing = groups = settled_groups(context, *[(DEFAULT_SESSION_MS,) * 2] * 3)
    begin_assignment(joined)
    (newcomer := joined.add(session_ms=DEFAULT_SESSION_MS)).step()
    context.pause(0.1)
    newcomer.step()  # with its member id
    begin_rebalance(rejoining, rejoining.members[0])
    begin_assignment(resyncing)
    for member in (rejoining.members[1], follower_of(resyncing)):
        member.reconnect()
        member.join()
    settle(*groups, seconds=prompt_seconds(context))
    for group in groups:  # the response to SyncGroup was lost
        (follower := follower_of(group)).reconnect()
        follower.join()
    settle(*groups, seconds=prompt_seconds(context))


@GROUPS.scenario("a late SyncGroup gets its assignment", "A consumer that is slower than its group's leader gets no partitions.")
def late_sync(context: Context) -> None:
    group, = settled_groups(context, (DEFAULT_SESSION_MS,) * 2)
    begin_rebalance(group, late := follower_of(group))
    late.is_stalled = True

    def is_assigned() -> None:
        for member in group.members:
            member.step()
        if not late.is_leader:  # a broker may choose another leader in each generation
            context.expect("states of the other members", {each.state for each in group.members if each is not late}, {STABLE})

    context.eventually(is_assigned)
    late.is_stalled = False
    settle(group, seconds=prompt_seconds(context))


@GROUPS.scenario("a static member is replaced or removed in the middle of a rebalance",
                 "A consumer with group.instance.id that restarts during a rebalance gets no partitions, or its removal does not end the wait for it.")
def static_disturbances(context: Context) -> None:
    for api, lowest in STATIC_VERSIONS.items():
        context.require_version(api, lowest)
    topic = create_topic(context, 3)
    new_follower, new_leader, removing = groups = [Group(context, topic) for _ in range(3)]
    for group, name in itertools.product(groups, ("first", "second")):
        group.add(instance_id=name, session_ms=DEFAULT_SESSION_MS)
    start(groups)
    for group, is_leader in ((new_follower, False), (new_leader, True)):
        begin_assignment(group)
        old = next((each for each in group.members if each.instance_id and each.is_leader == is_leader), group.members[0])
        group.members.remove(old)
        group.add(instance_id=old.instance_id, session_ms=old.session_ms).step()
    begin_rebalance(removing, removed := removing.members[0])
    removing.members.remove(removed)
    context.expect("errors", errors_in(removed.call("leave_group", members=[{"member_id": "", "group_instance_id": removed.instance_id}])), [])
    settle(*groups, seconds=prompt_seconds(context))


@GROUPS.scenario("static members take part in rebalances and expire",
                 "With group.instance.id, a restart stalls the next rebalance, or the partitions of a crashed consumer are never reassigned.")
def static_members(context: Context) -> None:
    for api, lowest in STATIC_VERSIONS.items():
        context.require_version(api, lowest)
    topic = create_topic(context, 3)
    before, during, expiring = groups = [Group(context, topic) for _ in range(3)]
    for group in groups:
        group.add(instance_id="first", session_ms=DEFAULT_SESSION_MS)
        group.add(instance_id="second", session_ms=SHORT_SESSION_MS if group is expiring else DEFAULT_SESSION_MS)
    start(groups)
    expiring.members.pop()

    def restart(group: Group, old: Member) -> None:
        group.members.remove(old)
        group.add(instance_id=old.instance_id, session_ms=old.session_ms)

    for member in list(before.members):
        restart(before, member)
        settle(before)
    before.add()
    begin_rebalance(during, during.members[0])
    for member in during.members[:2]:  # one that is awaited, and one that has joined again
        restart(during, member)
    settle(before, during, seconds=prompt_seconds(context))
    settle(*groups)


@GROUPS.scenario("a rebalancing group keeps its offsets and stays in use",
                 "During a rebalance, tools fail or change a running group, or consumers lose their offsets.", ("describe_groups", "delete_groups"))
def administration(context: Context) -> None:
    joining, syncing = groups = settled_groups(context, *[(DEFAULT_SESSION_MS,)] * 2)
    offsets = {(joining.topic, 0): 5}
    for group in groups:
        group.members[0].commit(offsets)
    begin_rebalance(joining, joining.members[0])
    begin_assignment(syncing)
    for group in groups:
        for _ in context.every_version("describe_groups"):
            state = only(context.ok("describe_groups", groups=[group.id])["groups"])["group_state"]
            context.require(state in ("PreparingRebalance", "CompletingRebalance"), "group_state", state, "PreparingRebalance or CompletingRebalance")
        context.expect_error(context.call("delete_groups", groups_names=[group.id]), "NON_EMPTY_GROUP")
        context.expect_error(context.call("offset_commit", **commit_body(group.id, dict.fromkeys(offsets, 0))), *STALE)
        expect_committed(context, group.id, offsets)
    settle(*groups)
    for group in groups:
        expect_committed(context, group.id, offsets)


@GROUPS.scenario("a stopped or deleted group starts with another assignor",
                 "An application cannot start again under its group id, or resumes at offsets that were deleted.", ("delete_groups",))
def reuse(context: Context) -> None:
    stopped, deleted = groups = settled_groups(context, *[(DEFAULT_SESSION_MS,)] * 2)
    partition = stopped.topic, 0
    for group in groups:
        group.members[0].commit({partition: 5})
        group.members[0].leave()
    with context.set_up("deleting a group"):
        context.eventually(lambda: context.ok("delete_groups", groups_names=[deleted.id]))

    def is_unlisted() -> None:
        context.expect("whether the deleted group is listed", deleted.id in [each["group_id"] for each in context.ok("list_groups")["groups"]], False)

    if context.cluster.shared_versions("list_groups"):
        context.eventually(is_unlisted)
    for group in groups:
        group.add(("cooperative-sticky",))
    settle(*groups)
    expect_committed(context, stopped.id, {partition: 5})
    expect_committed(context, deleted.id, {partition: NO_OFFSET})
