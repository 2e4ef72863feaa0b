"""Members of a group that do whatever comes to their mind, right or wrong; what they are told decides what they know."""

import dataclasses
import random

from braid_compat.client.connection import NONE_YET
from braid_compat.strict.scenarios.of_groups import LAST, PROTOCOLS, READY, beats, commits, committed, described, joins, leaves, syncs
from braid_compat.strict.steps import SOON, SOON_EARLIER, Call, Step, call, versions

STRANGER = "nobody"
TIMEOUT_MS = 1_800_000  # the most that Kafka allows by default; after a timeout it would pick the next leader by chance
BLOCKED_ROUNDS_MAX = 10  # a walk ends when all its members have been waiting for so many rounds


@dataclasses.dataclass
class Actor:
    """A client, one connection."""

    name: str
    instance: str | None
    member: str = ""
    generation: int = -1
    protocol: str = "range"
    members: tuple = ()  # of the group, when it leads
    waits_for: str = ""  # the api that has not answered yet
    claimed: str = ""  # the member that it said it was when it asked


class Group:
    """Two clients of their own, and one that is the second again: when they are instances, it takes the other's place."""

    def __init__(self, dice):
        self.dice = dice
        instances = dice.choice(((None, None, None), (None, "j", "j"), ("i", "j", "j"), ("i", None, None)))
        self.actors = [Actor(name, instance) for name, instance in zip("abc", instances)]
        self.ids = set()  # all that anybody was ever told and that may be there
        self.unused = set()  # those of whom nobody has joined: where nobody waits for them, Kafka rebalances when they leave
        self.leader = ""

    def walk(self, count):
        """Yields steps; is sent what Kafka answers to each."""
        for step in READY:
            yield step
        blocked_rounds = 0
        for _ in range(count):
            free = [actor for actor in self.actors if not actor.waits_for]
            blocked_rounds = 0 if free else blocked_rounds + 1
            if blocked_rounds > BLOCKED_ROUNDS_MAX:
                return
            if self.forgotten() and self.can_be_told_apart() and (not free or self.dice.random() < 0.2):  # else the others would wait for them
                told, = yield described()
                leaving = self.forgotten()
                if self.leader in leaving:  # Kafka lets chance choose the next
                    leaving = set(self.ids)
                if told["groups"]["g"]["group_state"] in ("Empty", "Stable", "CompletingRebalance"):  # expected differences, with their own scenarios
                    leaving -= self.unused
                if leaving and not any(self.is_waiting(member, "sync_group") for member in leaving):
                    yield leaves(*sorted(leaving), who="d")
                    self.ids -= leaving
            elif free:
                actor = self.dice.choice(free)
                step = self.deed(actor)
                told, = yield step
                self.learn(actor, step.calls[0], told)
            waiting = [actor for actor in self.actors if actor.waits_for]
            if waiting:
                late = yield Step(tuple(Call(actor.waits_for, connection=actor.name, answer=SOON_EARLIER) for actor in waiting))
                for actor, told in zip(waiting, late):
                    self.learn(actor, None, told)

    def can_be_told_apart(self):
        """Members whose ids nobody has been told yet look the same."""
        return self.unnamed_joiners() < 2

    def unnamed_joiners(self):
        return sum(actor.waits_for == "join_group" and not actor.claimed for actor in self.actors)

    def forgotten(self):
        return self.ids - {actor.member for actor in self.actors}

    def deed(self, actor):
        deeds = {self.join: 6, self.sync: 6, self.beat: 2, self.commit: 2, self.leave: 1, self.look: 2}
        return self.dice.choices(list(deeds), deeds.values())[0](actor)

    def claim(self, actor):
        """Who it says it is: mostly itself."""
        odd = self.dice.random() < 0.1
        member = self.dice.choice([STRANGER, "", *(each.member for each in self.actors)]) if odd else actor.member
        generation = actor.generation + self.dice.choice((-1, 0, 0, 1)) if odd else actor.generation
        instance = self.dice.choice((None, "i", "j", "k")) if odd else actor.instance
        return member, generation, instance

    def is_waiting(self, member, api=""):
        """Somebody who asked as this member has no answer yet. One who leaves while it waits for its part never gets one from Kafka."""
        return member != "" and any(each.claimed == member and each.waits_for and api in each.waits_for for each in self.actors)

    def join(self, actor):
        member, _, instance = self.claim(actor)
        if self.is_waiting(member):  # Kafka never answers the first of two who ask as one
            return self.look(actor)
        actor.claimed = member
        start = self.dice.randrange(len(PROTOCOLS))
        protocols = PROTOCOLS[start:] if self.dice.random() < 0.1 else PROTOCOLS
        topics = self.dice.choice((("t",), ("t",), ("t", "u"), ()))
        version = self.dice.choice(versions("join_group", 5 if instance else 0))
        return joins(actor.name, member, version, protocols, topics, answer=SOON, client_id="walker", group_instance_id=instance,
                     session_timeout_ms=TIMEOUT_MS, rebalance_timeout_ms=TIMEOUT_MS)

    def sync(self, actor):
        member, generation, instance = self.claim(actor)
        if self.is_waiting(member):
            return self.look(actor)
        actor.claimed = member
        version = self.dice.choice(versions("sync_group", 3 if instance else 0))
        assigned = actor.members[:self.dice.choice((0, 1, 3, 3, 3))]
        return syncs(actor.name, member, generation, assigned, version, answer=SOON, group_instance_id=instance, protocol_name=actor.protocol)

    def beat(self, actor):
        member, generation, instance = self.claim(actor)
        return beats(actor.name, member, generation, self.dice.choice(versions("heartbeat", 3 if instance else 0)), group_instance_id=instance)

    def commit(self, actor):
        member, generation, instance = self.dice.choice((self.claim(actor), ("", -1, None)))
        version = self.dice.choice(versions("offset_commit", 7 if instance else 2))
        # `look` deletes only partition 0's offset: a group without its last offset is an expected difference, which has its own scenario.
        return commits(self.dice.randrange(99), version, member, generation, partitions=(0, 1), connection=actor.name, group_instance_id=instance)

    def leave(self, actor):
        member, _, instance = self.claim(actor)
        leaderless = all(each.member or each.waits_for for each in self.actors)  # Kafka lets chance choose between two others
        successors = len(self.ids - {member}) + self.unnamed_joiners()
        if leaderless or (member == self.leader and successors > 1) or not member or member in self.unused or self.is_waiting(member, "sync_group"):
            return self.look(actor)
        return leaves((member, instance), version=self.dice.choice(versions("leave_group", 3 if instance else 0)), who=actor.name)

    def look(self, actor):
        delete = call("delete_groups", 2, groups_names=["g"], connection=actor.name)
        forget = call("offset_delete", 0, group_id="g", topics=[{"name": "t", "partitions": [{"partition_index": 0}]}], connection=actor.name)
        listed = call("list_groups", LAST["list_groups"], connection=actor.name)
        seen = described() if self.can_be_told_apart() else listed
        return self.dice.choice((seen, seen, committed(connection=actor.name), listed, delete, forget))

    def learn(self, actor, asked, told):
        """`asked` None: it was told late."""
        api = asked.api if asked else actor.waits_for
        if told == NONE_YET:
            actor.waits_for = api
            return
        actor.waits_for = ""
        if api != "join_group" or not isinstance(told, dict):
            return
        if told["error_code"] in (0, 79):  # MEMBER_ID_REQUIRED
            actor.member, actor.generation, actor.protocol = told["member_id"], told["generation_id"], told["protocol_name"] or actor.protocol
            actor.members = tuple(member["member_id"] for member in told["members"])
            self.ids.add(actor.member)
            (self.unused.add if told["error_code"] else self.unused.discard)(actor.member)
            self.leader = told["leader"] or self.leader
        elif told["error_code"] in (25, 82):  # UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
            actor.member, actor.generation = "", -1


def walk_of(seed, count):
    """A generator of steps, which is sent what Kafka answers to each."""
    return Group(random.Random(seed)).walk(count)
