"""One real client with group.protocol=consumer (KIP-848), alone and beside classic members."""

import unittest

import group_test
from harness.schema_client import call


class Sharing(group_test.Sharing, group_test.Offsets, group_test.Views):
    def member(self, name, **how):
        super().member(name, protocol="consumer", **how)


class Migration(group_test.WithClient):
    def group_type(self):
        return next(group["group_type"] for group in call(self.broker.port, "list_groups", 5, {})["groups"] if group["group_id"] == self.group)

    def consume_once(self, label):
        written = self.write(2, label)
        read = [value for member in self.present for *_, value in self.client.consume(member, len(written) // len(self.present))]
        self.assertEqual(sorted(read), written)
        for member in self.present:
            self.client.commit(member)

    def test_a_rolling_upgrade_and_downgrade_consume_each_record_once(self):
        self.member("old")
        self.shared(4)
        for name, protocol in (("new", "consumer"), ("old again", "classic")):
            self.member(name, protocol=protocol, cooperative=True)
            self.shared(2, 2)
            self.assertEqual(self.group_type(), "consumer")
            self.consume_once(f"beside {name}")
            self.leave(self.present[0])
            self.shared(4)
            self.assertEqual(self.group_type(), protocol)
            self.consume_once(f"only {name}")


if __name__ == "__main__":
    unittest.main()
