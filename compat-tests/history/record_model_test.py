"""The soak's model, on histories whose verdict is known."""

import unittest

from record_model import ALL_OFFSETS, OFFSET_BYTES_MAX, TRAILING_MARKERS_MAX, Record, Rule, TopicModel

LOG = [(0, "a", "v0"), (1, "b", "v1"), (2, "a", "v2"), (3, "c", "v3")]  # one each second


class Model(unittest.TestCase):
    def setUp(self):
        self.topic = TopicModel(Rule(), 1)
        self.log, = self.topic.partitions
        for offset, key, value in LOG:
            self.log.add(Record(offset, key, value, written_ms=1000 * offset, tag=key))

    def required(self, now_ms=3000):
        self.topic.advance(now_ms)
        return [each.offset for each in self.log.awaited(())]

    def test_a_rule_removes_only_what_it_covers(self):
        cases = {Rule(): [0, 1, 2, 3], Rule("delete", 1500): [2, 3], Rule("delete", -1, (1 + TRAILING_MARKERS_MAX) * OFFSET_BYTES_MAX): [3],
                 Rule("compact", 0, 0): [1, 2, 3], Rule("compact,delete", 1500): [2, 3]}
        for rule, required in cases.items():
            with self.subTest(rule):
                self.setUp()
                self.topic.rules.append(rule)
                self.assertEqual(self.required(), required)

    def test_a_replaced_rule_applies_until_the_change_has_settled(self):
        self.topic.rules += [Rule("delete", 1500), Rule()]
        self.topic.settle(3000)
        self.assertEqual(self.required(100_000), [2, 3])

    def test_a_wrong_clock_shortens_retention_by_its_error(self):
        self.topic.rules, self.topic.clock_error_ms = [Rule("delete", 1500)], 1000
        self.assertEqual(self.required(), [3])

    def test_an_aborted_record_replaces_nothing_and_must_not_be_served(self):
        self.topic.rules, self.log.records["v2"].outcome = [Rule("compact")], "aborted"
        self.assertEqual((self.required(), len(list(self.log.wrong(LOG)))), ([0, 1, 3], 1))

    def test_an_open_transaction_holds_back_later_records(self):
        self.log.records["v1"].outcome = "open"
        self.assertEqual(self.required(), [0])

    def test_invented_moved_repeated_and_mistagged_records_are_wrong(self):
        self.assertEqual(list(self.log.wrong(LOG)), [])
        for served, tag in (([(4, "a", "v4")], None), ([(1, "a", "v0")], None), ([(0, "b", "v0")], None), (LOG[:1] * 2, None), (LOG[:2], "a")):
            self.assertEqual(len(list(self.log.wrong(served, tag))), 1, served)

    def test_a_reader_may_skip_only_deleted_records_and_other_tags(self):
        self.assertTrue(list(self.log.missing({"v1"}, range(2))))
        self.assertFalse(list(self.log.missing({"v1"}, ALL_OFFSETS, "b")))
        self.log.delete_before(1)
        self.assertFalse(list(self.log.missing({"v1"}, range(2))))

    def test_a_reported_loss_covers_its_offsets_once(self):
        self.log.report_lost(ALL_OFFSETS[1:], spared={"v1"})
        self.assertEqual(self.required(), [0, 1])
        self.log.resolve_losses(LOG[:3])
        self.assertEqual((self.required(), len(list(self.log.wrong(LOG)))), ([0, 1, 2], 1))

    def test_an_unfinished_upload_may_return_lost_records_above_the_uploaded_end(self):
        self.log.report_lost(ALL_OFFSETS[2:])
        self.log.resolve_losses(LOG[:2])
        self.log.allow_unfinished_upload(3)
        self.assertEqual((self.required(), [len(list(self.log.wrong([each]))) for each in LOG]), ([0, 1], [0, 0, 1, 0]))
        self.log.resolve_losses(LOG[:2])
        self.assertEqual(len(list(self.log.wrong(LOG))), 2)

    def test_a_scheduled_record_is_awaited_and_arrives_once(self):
        self.log.add(Record(self.log.end, "s", "later", is_scheduled=True))
        self.assertEqual((self.required()[-1], list(self.log.missing((), ALL_OFFSETS[4:]))), (4, []))
        self.assertEqual([len(list(self.log.wrong([(offset, "s", "later")]))) for offset in (6, 6, 7)], [0, 0, 1])


if __name__ == "__main__":
    unittest.main()
