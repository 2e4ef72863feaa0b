"""What the comparison must notice, and what it must not."""

import contextlib
import pathlib
import tempfile
import unittest
from unittest import mock

from braid_compat.client.cluster_info import ClusterInfo
from braid_compat.client.connection import NONE_YET
from braid_compat.client.security import Security
from braid_compat.limits import SOON_SECONDS
from braid_compat.results import Result
from braid_compat.strict import catalog, recordings
from braid_compat.strict.batches import batches_of
from braid_compat.strict.comparing import ExpectedDifferences, differences
from braid_compat.strict.names import Names
from braid_compat.strict.odd_batches import batch
from braid_compat.strict.replay import Judge, Replay
from braid_compat.strict.session import Session
from braid_compat.strict.steps import SOON_EARLIER, call, records, text, together, topic_text
from braid_compat.strict.symbols import Symbols
from random_members import walk_of
from random_steps import steps_of
from with_kafka import shortened

ID, OTHER, THIRD = "AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg", "AAAAAAAAAAAAAAAAAAAAAw"


def told(api, *answers):
    symbols = Symbols()
    return [symbols.told(api, answer) for answer in answers]


class Differences(unittest.TestCase):
    def expect(self, kafka, braid, *expected):
        self.assertEqual(list(differences(kafka, braid)), list(expected))

    def test_are_told_by_their_place(self):
        self.expect({"a": [1, {"b": 2}]}, {"a": [1, {"b": 3}]}, ("/a/1/b", 2, 3))
        self.expect({"a": [1, 2]}, {"a": [1]}, ("/a/1", 2, "(absent)"))
        self.expect({"a": None}, {"a": ""}, ("/a", None, ""))
        self.expect({"a": 0}, {"a": False}, ("/a", 0, False))
        self.expect("closed", {"a": 1}, ("", "closed", {"a": 1}))
        self.expect({"a": [1]}, {"a": [1]})

    def test_that_are_listed_are_counted_and_those_that_are_not_seen_are_told(self):
        with tempfile.TemporaryDirectory() as folder:
            table = pathlib.Path(folder, "table.tsv")
            table.write_text("scenario\tapi\tfield\tkafka\tbraid\treason\n*\tfetch\t/a/*\tnull\t*\tone\n*\tfetch\t/b\t1\t2\ttwo\n")
            expected = ExpectedDifferences(table)
            found = [("fetch", ("/a/1", None, 7)), ("fetch", ("/b", 1, 3)), ("produce", ("/b", 1, 2))]
            self.assertEqual([expected.reason("s", *each) for each in found], ["one", "", ""])
            self.assertEqual([line.reason for line in expected.unseen(many_random=True)], ["two"])
            self.assertEqual(expected.unseen(many_random=False), [])


class Answers(unittest.TestCase):
    def test_are_alike_if_ids_differ_and_come_in_the_same_order(self):
        first = told("metadata", {"topics": [{"name": "b", "topic_id": ID}, {"name": "a", "topic_id": OTHER}]}, {"topic_id": ID})
        second = told("metadata", {"topics": [{"name": "a", "topic_id": ID}, {"name": "b", "topic_id": THIRD}]}, {"topic_id": THIRD})
        self.assertEqual(first, second)
        self.assertNotEqual(first, told("metadata", {"topics": [{"name": "a", "topic_id": ID}, {"name": "b", "topic_id": THIRD}]}, {"topic_id": ID}))

    def test_differ_if_one_has_an_id_or_a_message_and_the_other_none(self):
        self.assertNotEqual(told("x", {"topic_id": ID}), told("x", {"topic_id": "AAAAAAAAAAAAAAAAAAAAAA"}))
        self.assertNotEqual(told("x", {"error_message": "text"}), told("x", {"error_message": None}))
        self.assertEqual(told("x", {"error_message": "text"}), told("x", {"error_message": "other"}))

    def test_of_a_fetch_may_group_the_partitions_in_any_way(self):
        def fetched(*groups):
            return told("fetch", {"responses": [{"topic": "t", "partitions": [{"partition_index": index} for index in group]} for group in groups]})

        self.assertEqual(fetched([0, 1]), fetched([1], [0]))
        self.assertNotEqual(fetched([0, 1]), fetched([0, 1], [0]))
        self.assertNotEqual(fetched([0, 1]), fetched([0], [2]))

    def test_order_known_members_by_name_whatever_the_order_of_their_partitions(self):
        def described(partitions):
            members = [{"member_id": "a", "assignment": {"partitions": partitions}}, {"member_id": "b", "assignment": {"partitions": [2]}}]
            return told("consumer_group_describe", {"member_id": "a"}, {"member_id": "b"}, {"members": members})

        self.assertEqual(described([0, 3]), described([3, 0]))

    def test_keep_what_comes_twice(self):
        twice, = told("produce", {"responses": [{"name": "t", "index": 1}, {"name": "t", "index": 1}]})
        self.assertEqual(len(twice["responses"]), 2)


class Requests(unittest.TestCase):
    def test_name_ids_as_their_broker_told_them(self):
        symbols = Symbols()
        symbols.told("x", {"topic_id": ID, "producer_id": 0})
        self.assertEqual(symbols.asked(["topic_id#1", "producer_id#1", "t#1"]), [ID, 0, "t#1"])
        self.assertNotEqual(symbols.asked("topic_id#2"), symbols.asked("topic_id#3"))
        self.assertIn("0000000000000000" + "0005", symbols.asked(records(producer="producer_id#1", epoch=5)).hex())

    def test_do_not_get_a_second_name_for_an_unknown_id_that_was_echoed(self):
        symbols = Symbols()
        symbols.told("fetch", {"topic_id": symbols.asked("topic_id#3")})
        self.assertNotEqual(symbols.asked("topic_id#1"), symbols.asked("topic_id#3"))

    def test_of_a_seed_are_the_same_again(self):
        self.assertEqual([step.calls[0].api for step in steps_of(7, 50)], [step.calls[0].api for step in steps_of(7, 50)])

    def test_that_differ_are_shortened_to_those_that_matter(self):
        steps = [call("metadata", number) for number in range(40)]
        needed = [steps[3], steps[21], steps[39]]
        self.assertEqual(shortened(lambda some: all(step in some for step in needed), steps, 1000), needed)


class OtherClusters(unittest.TestCase):
    def setUp(self):
        brokers = {node: {"host": f"broker-{node}", "port": 9092} for node in (2, 5)}
        self.cluster = ClusterInfo(Security(), 1, "p-", brokers=brokers, facts={"authorizer.class.name": ""})
        self.names = Names(self.cluster, "p-", 5)

    def test_get_their_own_names_and_broker_ids(self):
        topics = [{"name": name, "replication_factor": 2, "assignments": [{"broker_ids": [1, 2, -1]}]} for name in ("t", "x" * 250, "")]
        real = self.names.request(call("create_topics", 7).calls[0], {"topics": topics})["topics"]
        self.assertEqual([topic["name"] for topic in real], ["p-t", "p-" + "x" * 248, ""])
        self.assertEqual((real[0]["replication_factor"], real[0]["assignments"]), (3, [{"broker_ids": [5, 1_000_000_002, -1]}]))
        joined = self.names.request(call("join_group", 9).calls[0], {"protocols": [{"metadata": topic_text("t")}]})
        self.assertEqual(joined["protocols"][0]["metadata"], text("p-t"))

    def test_list_only_the_scenario_s_resources_and_one_broker(self):
        listed = {"brokers": [{"node_id": node, **address} for node, address in self.cluster.brokers.items()],
                  "topics": [{"name": name} for name in ("t", "p-u", "__consumer_offsets")]}
        self.assertEqual(self.names.response("metadata", listed), {"brokers": [{"node_id": 1, "host": "(host)", "port": "(port)"}], "topics": [{"name": "u"}]})

    def verdict(self, steps, kafka, broker):
        """Of a cluster that responds to each step with the next of `broker`."""
        session = mock.Mock(messages=[], play=mock.Mock(side_effect=[[each] for each in broker]))
        judge = Judge(Result("s", "f"), self.cluster, ExpectedDifferences())
        Replay(judge, self.cluster, session).run(steps, [[each] for each in kafka])
        return judge.result.verdict

    def test_a_late_response_gets_the_same_symbols_as_a_prompt_one(self):
        step = together(*(call("join_group", 9, connection=name, answer=SOON_EARLIER) for name in "ab"))
        first, second = ({"member_id": name} for name in "xy")
        expected = [{"member_id": "member_id#1"}, {"member_id": "member_id#2"}]
        self.cluster.prefix = "braid-compat-0123abcd-"
        with Session(self.cluster) as session, mock.patch.object(session, "_receive", side_effect=[NONE_YET, second, first]):
            responses = session.play(step)
            session.complete(step, responses, expected)
        self.assertEqual(responses, expected)

    def test_verdicts(self):
        self.cluster.versions = {"heartbeat": range(3)}
        good, bad = {"error_code": 0}, {"error_code": 25}
        for versions, kafka, broker, expected in (
                ([2], [good], [good], "same"), ([2], [good], [bad], "differs"), ([2], [{"error_code": -1}], [bad], "differs harmlessly"),
                ([2], [{"error_code": -1}], [good], "differs"), ([2], [{"error_message": None}], [{"error_message": "(text)"}], "differs harmlessly"),
                ([2], [good], [{"error_code": 35}], "not supported"), ([2], [good], [{"error_code": 30}], "differs"), ([4], [good], [good], "not supported"),
                ([2, 4], [good] * 2, [good] * 2, "differs harmlessly"), ([2, 4], [good] * 2, [good, bad], "not supported"),
                ([4, 2], [good] * 2, [good, bad], "differs")):
            with self.subTest(versions=versions, kafka=kafka, broker=broker):
                self.assertEqual(self.verdict([call("heartbeat", version) for version in versions], kafka, broker), expected)
        self.assertEqual(self.verdict([call("share_fetch", 1)], [good], []), "not supported")

    def test_an_offset_matters_only_without_an_error(self):
        self.cluster.versions = {"produce": range(10)}
        for code, offsets, expected in ((87, (0, -1), "differs harmlessly"), (87, (-1, 0), "differs harmlessly"), (0, (0, -1), "differs")):
            kafka, broker = ({"responses": {"t": {"partition_responses": {"0": {"error_code": code, "log_start_offset": each}}}}} for each in offsets)
            self.assertEqual(self.verdict([call("produce", 9)], [kafka], [broker]), expected)

    def test_a_value_from_the_cluster_s_settings_is_no_difference_but_a_wrong_default_is(self):
        self.cluster.versions = {"describe_configs": range(5)}
        for source, expected in ((4, "same"), (5, "differs"), (1, "differs")):
            kafka, broker = ({"results": [{"configs": {"k": {"name": "k", "value": value, "config_source": of}}}]} for value, of in (("1", 5), ("2", source)))
            self.assertEqual(self.verdict([call("describe_configs", 4)], [kafka], [broker]), expected)


class Batches(unittest.TestCase):
    def test_only_consecutive_equal_ones_are_folded(self):
        def ranges(*batches):
            return [(each["base_offset"], each["last_offset"], each.get("batches", 1)) for each in batches_of(b"".join(batches))]

        first, second, third = (batch(moment=1, base_offset=offset) for offset in (0, 3, 6))
        self.assertEqual(ranges(first, second, third, first[:-1]), [(0, 8, 3)])
        self.assertEqual(ranges(first, third), [(0, 2, 1), (6, 8, 1)])
        self.assertEqual(ranges(first, batch(moment=2, base_offset=3)), [(0, 2, 1), (3, 5, 1)])

    def test_damage_is_noticed(self):
        for damaged in (batch(crc_error=1), batch(count=4), batch(count=2), batch(b"nonsense", attributes=1), bytes(30)):
            self.assertEqual(batches_of(damaged), "unreadable")


class RandomMembers(unittest.TestCase):
    """When a timeout removes the leader, Kafka picks the next one by chance."""

    def calls_when_every_join_waits(self):
        walk, calls, responses = walk_of(1, 300), [], None
        with contextlib.suppress(StopIteration):
            while True:
                step = walk.send(responses)
                calls += step.calls
                responses = [NONE_YET if each.api == "join_group" else {} for each in step.calls]
        return calls

    def test_the_walk_ends_when_no_member_can_act(self):
        self.assertLess(len(self.calls_when_every_join_waits()), 100)

    def test_no_timeout_expires_during_a_walk(self):
        timeouts = [each.body[field] for each in self.calls_when_every_join_waits() if each.api == "join_group" and each.answer != SOON_EARLIER
                    for field in ("session_timeout_ms", "rebalance_timeout_ms")]
        waits = 300 * 2 * 2  # in each round, for the new request and the earlier ones, on each broker in turn
        self.assertGreater(min(timeouts), 1000 * waits * SOON_SECONDS)


class Recordings(unittest.TestCase):
    def test_every_scenario_has_a_current_one(self):
        every = catalog.scenarios()
        recorded = recordings.load(every)
        self.assertEqual(recorded.keys(), {each.name for each in every if each.name not in recorded or recorded[each.name].fits(each)},
                         "run compat-tests/side_by_side/with_kafka.py --record 'NAME OF THE SCENARIO'")

    def test_every_pattern_names_a_scenario(self):
        names = [each.name for each in catalog.scenarios()]
        for pattern in {*catalog.CLUSTER_WIDE, *catalog.TIMED, *(need.scenario for need in catalog.all_needs())}:
            self.assertTrue(any(catalog.matches(name, [pattern]) for name in names), pattern)

    def test_the_text_keeps_every_response(self):
        long = {"padding": {f"key {number}": "x" * 50 for number in range(20)}}
        responses = [*({"base_offset": offset, **long} for offset in (0, 1, 2, 3, 3, 3, 0)), "closed", None,
                     *({"list": value, **long} for value in ([1, 2, 3], [1], [], [{"a": 1}], {"0": 1}, None))]
        scenario = catalog.Scenario("a [name]", "", [call("fetch", 4)] * len(responses))
        written = recordings.text_of([(scenario, responses)])
        self.assertEqual(recordings.parse(written)["a [name]"].responses, responses)
        self.assertIn('fetch 4 ^1 {"base_offset":"(next)"}\n* 3\n', written)


if __name__ == "__main__":
    unittest.main()
