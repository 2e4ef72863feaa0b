"""What `braid topic list` and `braid topic consume` select, and how they print it."""

import json
import os
import socket
import struct
import subprocess
import unittest

from cli_case import FAST_GROUPS, CliCase
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.http_pages import scrape

MARCH = 1740832200250  # 2025-03-01T12:30:00.250Z


class Case(CliCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(FAST_GROUPS | {"http.listener": "127.0.0.1:0", "log.retention.ms": -1}))
        cls.bootstrap = f"127.0.0.1:{cls.broker.port}"

    def produce(self, topic, *records):
        self.braid(f"topic produce {topic} --json", stdin="".join(json.dumps(each) + "\n" for each in records).encode())

    def consume(self, arguments):
        done = self.attempt(f"topic consume {arguments}")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().split(), done.stderr.decode()


class Listing(Case):
    def test_patterns_select_and_only_a_terminal_gets_a_table(self):
        self.braid("topic create orders orders.eu reorders --partitions 3")
        for arguments, names in (("", "orders orders.eu reorders"), ("orders*", "orders orders.eu"), ("orders re*", "orders reorders"),
                                 (r"--regex \w*orders", "orders reorders"), ("order", "")):
            self.assertEqual(self.braid(f"topic list {arguments}"), "".join(f"{name}\n" for name in names.split()), arguments)
        self.assertIn(b"--regex", self.attempt("topic list ord.*").stderr)
        self.assertEqual([each["topic"] for each in self.json("topic list *.eu")], ["orders.eu"])
        screen, terminal = (self.enterContext(open(each, "r+b", buffering=0)) for each in os.openpty())
        subprocess.run(self.words("topic list orders"), stdout=terminal, timeout=PATIENCE_SECONDS, check=True)
        self.assertEqual([screen.readline().split(), screen.readline().split()], [[b"TOPIC", b"PARTITIONS", b"REPLICAS"], [b"orders", b"3", b"1"]])


class Printing(Case):
    def test_a_format_string_and_readable_times(self):
        self.produce("shown", {"key": "k", "value": "50%", "timestamp": MARCH, "headers": [{"key": "a", "value": "b"}]}, {"value": None, "timestamp": MARCH})
        for option in ("--format-string", "--format", "-f"):
            self.assertEqual(self.braid(f"topic consume shown {option}", r"%t/%p@%o\t%T %k=%v %K,%V [%h] 100%%\n"),
                             f"shown/0@0\t{MARCH} k=50% 1,3 [a=b] 100%\nshown/0@1\t{MARCH} = -1,-1 [] 100%\n")
        self.assertEqual(self.braid("topic consume shown -n 1 --fields key,value -f --separator=%"), "k%50%\n")
        self.assertEqual(self.braid("topic consume shown -n 1 --format=%d|%s --time-format iso"), "2025-03-01T12:30:00.250Z|50%")
        self.assertEqual(self.braid("topic consume shown -n 1 --fields topic,timestamp --time-format iso"), "shown\t2025-03-01T12:30:00.250Z\n")
        dated = self.braid("topic consume shown -n 1 --time-format iso --format json")
        self.assertEqual((json.loads(dated)["time"], json.loads(dated)["timestamp"]), ("2025-03-01T12:30:00.250Z", MARCH))
        self.braid("topic produce copy --json", stdin=dated.encode())
        self.assert_fails("topic consume shown --format-string %v -o json", "excludes", code=2)

    def test_several_topics_share_the_limit_and_the_group(self):
        for topic in "ab":
            self.produce(topic, *({"value": f"{topic}{i}"} for i in range(3)))
        self.assertEqual(self.consume("b a b")[0], ["b0", "b1", "b2", "a0", "a1", "a2"])
        self.assertEqual(self.consume("a b --last 1")[0], ["a2", "b2"])
        self.assertEqual([self.consume("a b --group both -n 4")[0] for _ in range(2)], [["a0", "a1", "a2", "b0"], ["b1", "b2"]])
        missing = self.attempt("topic consume a nothing")
        self.assertEqual((missing.returncode, missing.stdout), (1, b""))

    def test_several_topics_are_followed_while_one_is_missing(self):
        for name, options in (("alone", ""), ("member", "--group members --join")):
            self.produce(f"{name}1", {"value": "old"})
            consumer = self.start(f"topic consume {name}1 {name}2 --follow --wait-for-topic --fields topic,value {options}")
            self.assertEqual(self.next_line(consumer), f"{name}1\told\n".encode())
            for topic in (f"{name}2", f"{name}1"):
                self.produce(topic, {"value": "new"})
                self.assertEqual(self.next_line(consumer), f"{topic}\tnew\n".encode())
        eventually(lambda: [each["committed_offset"] for each in self.json("group describe members")["offsets"]] == [2, 1], "the commits")


def order(key, status, value, **more):
    return {"key": key, "value": value, "headers": [{"key": "status", "value": status}], **more}


class Selecting(Case):
    def test_keys_and_tags_select_the_same_records_as_a_scan(self):
        self.braid("topic create orders --partitions 2 --config tag.header=status --config index.enable=true")
        self.braid("topic create closed --config view.source=orders --config view.tags=paid,void")
        self.produce("orders", *(order(f"k{i % 7}", ("open", "paid", "void")[i % 3], str(i), partition=i % 2, timestamp=MARCH + i) for i in range(42)))
        for arguments, expected in (("orders --key k3", range(3, 42, 7)), ("orders --tag paid", range(1, 42, 3)), ("orders -k k3 --tag paid", (10, 31)),
                                    ("orders --tag paid,void -k k0", (7, 14, 28, 35)), ("closed --key k0", (7, 14, 28, 35)), ("closed --tag open", ()),
                                    ("orders --key k3 --last 2", (31, 38)), ("orders --key k3 --partition 1 -n 2", (3, 17)), ("orders --key k", ()),
                                    (f"orders --key k3 --since {MARCH + 10} --until {MARCH + 24}", (10, 17, 24))):
            self.assertEqual(sorted(map(int, self.consume(arguments)[0])), list(expected), arguments)
        self.consume("orders --key k3 --group picky")
        self.assertEqual(self.json("group describe picky")["lag"], 0)
        consumer = self.start("topic consume orders --tag late --follow")
        self.produce("orders", order("k", "open", "no", partition=0), order("k", "late", "yes", partition=0))
        self.assertEqual(self.next_line(consumer), b"yes\n")

    def test_an_index_skips_the_other_records(self):
        self.braid("topic create large --config tag.header=status --config index.enable=true")
        self.braid("topic produce large --key other --header status=open", stdin=(b"x" * 200 + b"\n") * 5000)
        self.produce("large", order("rare", "paid", "found"))
        eventually(lambda: self.consume("large --key rare") == (["found"], ""), "the key index")
        eventually(lambda: self.consume("large --tag paid") == (["found"], ""), "the tag hashes")
        self.assertLess(scrape(self.broker).value("kafka_server_brokertopicmetrics_bytesout_total", topic="large"), 100_000)

    def test_it_says_when_it_scans_and_why_there_are_no_tags(self):
        self.produce("plain", {"key": "a", "value": "1"}, {"value": "2"}, {"key": "b", "value": "3"})
        records, notes = self.consume("plain --key b")
        self.assertEqual((records, notes.count("\n")), (["3"], 1))
        self.assertRegex(notes, "scanning plain, because it has no key index.*index.enable=true")
        self.assert_fails("topic consume plain --tag a||b", "separate tags with commas", code=2)
        self.assert_fails("topic consume plain --tag x", "topic plain has no tags.*tag.header=NAME")

    def test_tags_are_scanned_in_the_log_per_partition(self):
        self.bootstrap = f"127.0.0.1:{self.enterContext(Broker({'storage.layout': 'partition'})).port}"
        self.braid("topic create orders --config tag.header=status")
        self.produce("orders", *(order("k", "paid" if i == 30 else "open", str(i)) for i in range(40)))
        self.assertEqual(self.consume("orders --tag paid"), (["30"], "braid topic consume: scanning orders, because no index covers some of its records\n"))


def seek(port, partition=0, offset=0):
    """The error code of a SeekRecord request for the topic t, or None if the broker closes the connection."""
    frame = struct.pack(">hhih", 10008, 0, 1, -1) + struct.pack(">i1siqi1si", 1, b"t", partition, offset, 1, b"k", -1)
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as connection, connection.makefile("rb") as responses:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        response = responses.read(10)
    return struct.unpack(">iih", response)[2] if response else None


class SeekRequest(CliCase):
    def test_it_needs_a_partition_and_the_right_to_read(self):
        port = self.enterContext(Broker({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                         "allow.everyone.if.no.acl.found": "true"})).port
        self.bootstrap = f"127.0.0.1:{port}"
        self.braid("topic create t")
        self.assertEqual([seek(port), seek(port, offset=2**63 - 1), seek(port, partition=1), seek(port, partition=-1), seek(port, offset=-1)],
                         [0, 0, 6, None, None])  # 6: NOT_LEADER_OR_FOLLOWER
        self.braid("acl create --user ANONYMOUS --topic t --operation Describe,Write --execute")
        self.assertEqual(seek(port), 29)  # TOPIC_AUTHORIZATION_FAILED


if __name__ == "__main__":
    unittest.main()
