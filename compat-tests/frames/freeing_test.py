"""What is kept for long, groups and topics, does not keep the log's old files."""

import pathlib
import tempfile
import unittest

from harness.broker import Broker, eventually
from harness.group_calls import COORDINATOR_LOAD_IN_PROGRESS, GroupClient, Refused
from harness.records_on_the_wire import create_topic, delete_topic, produce, record_batch

MIB = 1 << 20
FILES_WRITTEN, FILES_LEFT_MAX = 12, 2
BATCH = record_batch(value=b"x" * (MIB // 4))


class Freeing(unittest.TestCase):
    def test_files_are_freed_though_groups_that_nobody_uses_any_more_began_in_them(self):
        with tempfile.TemporaryDirectory(prefix="braid-") as directory:
            settings = {"log.dirs": directory, "commitlog.file.bytes": str(MIB)}
            groups = [f"group-{number}" for number in range(100)]
            with Broker(settings) as broker, GroupClient(broker.port) as client:
                create_topic(broker.port, "kept", 1)
                client.find_coordinator("g")
                for group in groups:
                    eventually(lambda group=group: self.commits(client, group), "the groups are served")
                create_topic(broker.port, "large", 1)
                for _ in range(4 * FILES_WRITTEN):
                    self.assertEqual(produce(client, "large", 0, batch=BATCH).error, 0)
                self.assertEqual(self.oldest_file(directory), 0)
                delete_topic(client, "large")
                eventually(lambda: self.oldest_file(directory) >= FILES_WRITTEN - FILES_LEFT_MAX, "the files are freed")
                broker.process.kill()
                broker.wait()
            with Broker(settings) as broker, GroupClient(broker.port) as client:
                for group in groups:
                    self.assertEqual(eventually(lambda group=group: self.committed(client, group), "the groups are served"), {0: 7})

    @staticmethod
    def oldest_file(directory):
        """Its number; there are more behind the log's end, for what comes."""
        return min(int(path.name) for path in pathlib.Path(directory).glob("shard-0/commitlog/*") if path.name.isdigit()) // MIB

    @staticmethod
    def commits(client, group):
        return served(lambda: client.commit(group, "kept", {0: 7}) or True)

    @staticmethod
    def committed(client, group):
        return served(lambda: client.committed(group, "kept", [0]))


def served(call):
    """What it gives; none while the coordinator loads."""
    try:
        return call()
    except Refused as refused:
        if refused.error != COORDINATOR_LOAD_IN_PROGRESS:
            raise
        return None


if __name__ == "__main__":
    unittest.main()
