"""What the comparison must notice, and what it must not."""

import pathlib
import tempfile
import unittest

from comparing import ExpectedDifferences, differences
from random_steps import steps_of
from run import shortened
from steps import call, records
from symbols import Symbols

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
            found = [("/a/1", None, 7), ("/b", 1, 3), ("/b", 1, 2)]
            self.assertEqual(list(expected.unexpected("s", "fetch", found[:2])), found[1:2])
            self.assertEqual(list(expected.unexpected("s", "produce", found[2:])), found[2:])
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
        self.assertIn("0000000000000000" + "0005", symbols.asked(records(producer="producer_id#1", epoch=5)))

    def test_do_not_get_a_second_name_for_an_unknown_id_that_was_echoed(self):
        symbols = Symbols()
        symbols.told("fetch", {"topic_id": symbols.asked("topic_id#3")})
        self.assertNotEqual(symbols.asked("topic_id#1"), symbols.asked("topic_id#3"))

    def test_cannot_name_an_internal_topic_by_its_id(self):
        symbols = Symbols()
        symbols.told("metadata", {"topics": [{"name": "__consumer_offsets", "topic_id": THIRD, "is_internal": True},
                                             {"name": "a", "topic_id": OTHER, "is_internal": False}]})
        self.assertEqual(symbols.asked("topic_id#1"), OTHER)

    def test_of_a_seed_are_the_same_again(self):
        self.assertEqual([step.calls[0].api for step in steps_of(7, 50)], [step.calls[0].api for step in steps_of(7, 50)])

    def test_that_differ_are_shortened_to_those_that_matter(self):
        steps = [call("metadata", number) for number in range(40)]
        needed = [steps[3], steps[21], steps[39]]
        self.assertEqual(shortened(lambda some: all(step in some for step in needed), steps, 1000), needed)


if __name__ == "__main__":
    unittest.main()
