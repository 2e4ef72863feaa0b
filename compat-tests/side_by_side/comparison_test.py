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
from braid_compat.results import NotRun, Result
from braid_compat.strict import catalog, recordings
from braid_compat.strict.batches import batches_of
from braid_compat.strict.comparing import ExpectedDifferences, differences
from braid_compat.strict.excuses import accepted_answers
from braid_compat.strict.names import Names
from braid_compat.strict.odd_batches import batch
from braid_compat.strict.replay import Judge, Replay
from braid_compat.strict.session import Session
from braid_compat.strict.steps import SOON_EARLIER, call, group_configured, made, records, text, together, topic_text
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


class KnownDifferences(unittest.TestCase):
    LINES = ('*\tfetch\t/a/*\tnull\t*\tone, with "quotes" and é', "*\tfetch\t/b\t\t *\ttwo")

    def table(self, data):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "known.tsv")
        path.write_bytes(data if isinstance(data, bytes) else data.encode())
        return ExpectedDifferences(path)

    def test_are_read_as_editors_and_spreadsheets_save_them(self):
        first, second = self.LINES
        plain = f"{first}\n{second}\n"
        files = {
            "no heading": plain, "no last newline": plain.strip("\n"), "a heading": f"scenario\tapi\tfield\tkafka\tbroker\treason\n{plain}",
            "another heading": f"# reviewed\nName\tRequest\n{plain}", "comments and blank lines": f"\n# a\n{first}\n \n\t\t\n  # b\n{second}\n",
            "BOM and CRLF": f"\ufeff{first}\r\n{second}\r\n", "UTF-16": plain.encode("utf-16"), "Windows-1252": plain.encode("cp1252"),
            "a spreadsheet": f'* \tfetch\t/a/*\tnull\t*\t"one, with ""quotes"" and é"\t\t\n{second}\t\t\n'}
        for name, data in files.items():
            with self.subTest(name):
                table = self.table(data)
                found = [("fetch", ("/a/1", None, 7)), ("fetch", ("/b", "", " x")), ("fetch", ("/b", "", "x")), ("produce", ("/a/1", None, 7))]
                self.assertEqual([table.reason("s", *each) for each in found], ['one, with "quotes" and é', "two", "", ""])

    def test_an_error_names_the_file_and_the_line(self):
        for number, data in ((1, "s fetch /a 1 2 spaces\n"), (3, f"# a\n{self.LINES[0]}\nsome words\n"), (2, f"\n{self.LINES[0]}\tmore\n")):
            with self.assertRaisesRegex(ValueError, f"known.tsv:{number}: a line needs six columns"):
                self.table(data)

    def test_a_line_is_reported_if_it_could_have_matched_or_never_can(self):
        rows = ("topics grow\tmetadata\t/a", "topics grow\tmetadata\t/b", "topics are deleted\tmetadata\t/a", "topics gorw\t*\t/a", "*\tmetdata\t/a")
        table = self.table("".join(f"{row}\t*\t*\twhy\n" for row in rows))
        Judge(Result("topics grow", ""), ClusterInfo(Security(), 1, "p-"), table).add(1, call("metadata", 12).calls[0], {"a": 1}, {"a": 2}, [])
        self.assertRegex(*table.notices(), "matched lines 2, 4, 5 of .*known.tsv")


class Answers(unittest.TestCase):
    def test_are_alike_if_ids_differ_and_come_in_the_same_order(self):
        first = told("metadata", {"topics": [{"name": "b", "topic_id": ID}, {"name": "a", "topic_id": OTHER}]}, {"topic_id": ID})
        second = told("metadata", {"topics": [{"name": "a", "topic_id": ID}, {"name": "b", "topic_id": THIRD}]}, {"topic_id": THIRD})
        self.assertEqual(first, second)
        self.assertNotEqual(first, told("metadata", {"topics": [{"name": "a", "topic_id": ID}, {"name": "b", "topic_id": THIRD}]}, {"topic_id": ID}))

    def test_differ_if_one_has_an_id_and_the_other_none(self):
        self.assertNotEqual(told("x", {"topic_id": ID}), told("x", {"topic_id": "AAAAAAAAAAAAAAAAAAAAAA"}))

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

    def result(self, steps, kafka, broker, name="s"):
        """Of a cluster that responds to each step with the next of `broker`."""
        session = mock.Mock(messages=[], play=mock.Mock(side_effect=[[each] for each in broker]))
        judge = Judge(Result(name, "f"), self.cluster, ExpectedDifferences())
        try:
            Replay(judge, self.cluster, session).run(steps, [[each] for each in kafka])
        except NotRun as reason:
            judge.result.obstacle = str(reason)
        return judge.result

    def verdict(self, *arguments):
        return self.result(*arguments).verdict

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
                ([2], [{"error_code": -1}], [good], "differs"), ([2], [{"error_message": None}], [{"error_message": "(text)"}], "same"),
                ([2], [good], [{"error_code": 35}], "not supported"), ([2], [good], [{"error_code": 30}], "differs"), ([4], [good], [good], "not supported"),
                ([2, 4], [good] * 2, [good] * 2, "differs harmlessly"), ([2, 4], [good] * 2, [good, bad], "not supported"),
                ([4, 2], [good] * 2, [good, bad], "differs")):
            with self.subTest(versions=versions, kafka=kafka, broker=broker):
                self.assertEqual(self.verdict([call("heartbeat", version) for version in versions], kafka, broker), expected)
        self.assertEqual(self.verdict([call("share_fetch", 1)], [good], []), "not supported")

    def test_a_failed_setup_step_means_not_run(self):
        self.cluster.versions = {"create_topics": range(8), "heartbeat": range(3)}
        good, steps = {"error_code": 0}, [made({"name": "t"}), call("heartbeat", 2)]
        for response, how in (({"error_code": 38}, "create_topics got INVALID_REPLICATION_FACTOR"), ("closed", "the response to create_topics is 'closed'")):
            result = self.result(steps, [good, good], [response])
            self.assertEqual((result.verdict, result.obstacle, result.differs), ("not run", f"creating the topics failed: {how}", False))
        self.assertEqual(self.verdict([steps[0], call("share_fetch", 1)], [good, good], [{"error_code": 38}]), "not supported")
        del self.cluster.versions["create_topics"]
        self.assertEqual(self.verdict(steps, [good, good], []), "not run")

    def test_a_scenario_is_judged_without_an_optional_setup_step_if_it_matches(self):
        self.cluster.versions = {"incremental_alter_configs": range(2), "heartbeat": range(3)}
        good, bad = {"error_code": 0}, {"error_code": 40}
        steps = [call("heartbeat", 2), group_configured("g", [{"name": "k"}]), call("heartbeat", 2)]
        for broker, expected in (([good, bad, good], "same"), ([good, bad, bad], "not run"), ([bad, bad, good], "differs"), ([good, good, bad], "differs")):
            self.assertEqual(self.verdict(steps, [good] * 3, broker), expected, broker)

    def test_an_order_matters_only_where_the_protocol_defines_it(self):
        self.cluster.versions = {"metadata": range(13)}
        first, second = ({"partition_index": index, "replica_nodes": [1, 2]} for index in range(2))
        for partitions, expected in (([second, first], "same"), ([first, first], "differs"), ([first, {**second, "replica_nodes": [2, 1]}], "differs")):
            kafka, broker = ({"topics": {"t": {"partitions": each}}} for each in ([first, second], partitions))
            self.assertEqual(self.verdict([call("metadata", 12)], [kafka], [broker]), expected)

    def test_an_accepted_answer_shows_its_evidence_and_holds_only_for_its_request(self):
        self.cluster.versions = {"end_txn": range(6)}
        commit, abort = (self.result([call("end_txn", 5, committed=each)], [{"error_code": 48}], [{"error_code": 90}], "transactions: timeout")
                         for each in (True, False))
        self.assertEqual((commit.verdict, abort.verdict), ("differs harmlessly", "differs"))
        self.assertIn("KAFKA-20785", commit.differences()[0].reason)

    def test_an_accepted_refusal_excuses_what_follows_from_it_and_nothing_else(self):
        self.cluster.versions = {"produce": range(10)}

        def produced(*partitions):
            return {"responses": {"t": {"partition_responses": {str(index): {"error_code": code, "base_offset": offset}
                                                                for index, (code, offset) in enumerate(partitions)}}}}

        kafka, refused = [produced((0, 0), (0, 0)), produced((0, 3))], produced((87, -1), (0, 0))
        for broker, expected in (([refused, produced((0, 0))], "differs harmlessly"), ([refused, "closed"], "differs"),
                                 ([kafka[0], produced((0, 0))], "differs"), ([produced((87, -1), (0, 7)), kafka[1]], "differs")):
            self.assertEqual(self.verdict([call("produce", 9)] * 2, kafka, broker, "a bad compressed batch: a record one too long"), expected, broker)

    def test_a_broker_s_key_counts_only_if_clients_act_on_it(self):
        self.cluster.versions = {"describe_configs": range(5)}
        for kind, key, expected in ((4, "num.io.threads", "differs harmlessly"), (4, "message.max.bytes", "differs"), (2, "segment.ms", "differs")):
            kafka, broker = ({"results": [{"resource_type": kind, "configs": {key: {"name": key, "value": value, "config_source": 1}}}]} for value in "12")
            self.assertEqual(self.verdict([call("describe_configs", 4)], [kafka], [broker]), expected, key)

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
        for pattern in {*catalog.CLUSTER_WIDE, *catalog.TIMED, *(line.scenario for line in (*catalog.all_needs(), *accepted_answers()))}:
            self.assertTrue(any(catalog.matches(name, [pattern]) for name in names), pattern)
        self.assertEqual(ExpectedDifferences(catalog.HERE / "harmless_differences.tsv").unseen(), [])

    def test_every_scenario_has_an_impact_and_every_impact_a_scenario(self):
        self.assertEqual({each.impact for each in catalog.scenarios()}, {impact for _, impact in catalog.all_impacts()})

    def test_malformed_subscriptions_need_a_disposable_cluster(self):
        scenario, = catalog.scenarios(["malformed subscriptions *"])
        self.assertIn("--disposable-cluster", scenario.obstacle(ClusterInfo(Security(), 1, "p-")))
        self.assertEqual(scenario.obstacle(ClusterInfo(Security(), 1, "p-", is_disposable=True)), "")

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
