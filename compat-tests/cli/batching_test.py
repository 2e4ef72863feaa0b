"""Commands send a few requests to each broker, however many topics and groups they cover."""

import collections
import contextlib
import json
import pathlib
import subprocess
import tempfile
import unittest

from cli_case import FAST_GROUPS, CliCase
from harness.broker import PROGRAM
from harness.cluster import Cluster
from harness.http_pages import scrape
from harness.server_process import TIMEOUT_SECONDS, clean_environment
from harness.transaction_calls import GROUP, Session

KAFKA_TOOL = pathlib.Path(__file__).resolve().parents[2] / "packaging/image/kafka-tool"
COUNT = 150
TOPICS = [f"t{number:03}" for number in range(COUNT)]
GROUPS = [f"g{number:03}" for number in range(COUNT)]
REQUESTS_MAX = COUNT // 2  # of each API; waiting for a change repeats some


class Batching(CliCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(2, FAST_GROUPS))
        self.bootstrap = f"127.0.0.1:{self.cluster.brokers[1].port}"
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (self.folder / "braid").symlink_to(pathlib.Path(PROGRAM).resolve())
        for tool in ("kafka-topics", "kafka-consumer-groups"):
            (self.folder / tool).symlink_to(KAFKA_TOOL)

    def request_counts(self) -> collections.Counter[str]:
        counts: collections.Counter[str] = collections.Counter()
        for broker in self.cluster.brokers.values():
            for (name, labels), value in scrape(broker).samples.items():
                if name == "kafka_network_requestmetrics_requests_total":
                    counts[dict(labels)["request"]] += int(value)
        return counts

    def batched(self, command: str, *more: str) -> str:
        """Runs `braid` or one of the image's Kafka scripts, and checks that it sends few requests."""
        before = self.request_counts()
        program, *words = command.split()
        done = subprocess.run([str(self.folder / program), *words, *more, "--bootstrap-server", self.bootstrap], capture_output=True, text=True,
                              env=clean_environment({"PATH": f"{self.folder}:/usr/bin:/bin"}), timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        sent = self.request_counts() - before
        self.assertIn("Metadata", sent)
        with self.subTest(command):
            self.assertEqual({api: count for api, count in sent.items() if count > REQUESTS_MAX and api != "Fetch"}, {})
        return done.stdout

    def commit(self) -> None:
        """The group `wide` has an offset in every topic, and each other group in one."""
        with contextlib.closing(Session(self.cluster.brokers[1].port)) as session:
            for group, names in {"wide": TOPICS, **{group: [topic] for group, topic in zip(GROUPS, TOPICS, strict=True)}}.items():
                topics = [{"name": name, "partitions": [{"partition_index": 0, "committed_offset": 0}]} for name in names]
                session.call((GROUP, group), "offset_commit", 8, group_id=group, topics=topics)

    def test_topic_commands(self) -> None:
        self.assertEqual(self.batched("braid topic create -r 1", *TOPICS).count("Created topic"), COUNT)
        self.batched("kafka-topics --alter --topic t.* --partitions 2")
        self.batched("braid topic alter --config retention.ms=7777", *TOPICS)
        described = json.loads(self.batched("braid topic describe --format json", *TOPICS))
        self.assertEqual([(each["topic"], each["partition_count"], each["configs"]) for each in described],
                         [(name, 2, {"retention.ms": "7777"}) for name in TOPICS])
        text = self.batched("kafka-topics --describe --topic t.*")
        self.assertEqual((text.count("retention.ms=7777"), text.count("\tPartition: ")), (COUNT, 2 * COUNT))
        self.batched("kafka-topics --delete --topic t.*")
        self.assertEqual(self.braid("topic list"), "")

    def test_group_commands(self) -> None:
        self.braid("topic create -r 1", *TOPICS)
        for name in TOPICS[:2]:
            self.braid(f"topic produce {name}", stdin=b"a\nb\n")
        self.commit()
        lags = [2, 2] + [0] * (COUNT - 2)
        self.assertEqual([row["lag"] for row in json.loads(self.batched("braid group describe wide --format json"))["offsets"]], lags)
        self.assertEqual([each["lag"] for each in json.loads(self.batched("braid group describe --format json", *GROUPS))], lags)
        self.assertEqual([each["lag"] for each in json.loads(self.batched("braid group list --format json"))], [*lags, 4])
        self.assertEqual(self.batched("kafka-consumer-groups --describe --group wide").count("\nwide "), COUNT)
        self.assertEqual(self.batched("kafka-consumer-groups --describe --all-groups").count("\nGROUP "), COUNT + 1)
        self.batched("braid group reset-offsets wide --all-topics --shift-by 1 --execute")
        self.assertEqual(self.json("group describe wide")["lag"], 2)
        self.batched("braid group delete-offsets wide --all-topics --execute")
        self.assertEqual(self.batched("braid group delete", *GROUPS).count("Deleted group"), COUNT)
        self.assertEqual([each["lag"] for each in self.json("group list") if each["lag"]], [])


if __name__ == "__main__":
    unittest.main()
