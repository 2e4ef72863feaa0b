"""Brokers that fail, lose responses or require a login, and commands that cannot do what they were asked."""

import contextlib
import signal
import socket
import socketserver
import threading
import unittest

import confluent_kafka

from cli_case import FAST_GROUPS, CliCase
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.certificates import properties_file
from harness.cluster import Cluster
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, TRUST, SecureBroker
from harness.server_process import reserve_port

PRODUCE, FETCH, CREATE_TOPICS = 0, 1, 19


class Failover(CliCase):
    def test_running_commands_outlive_the_leader_and_the_coordinator(self):
        cluster = self.enterContext(Cluster(3, FAST_GROUPS | {"default.replication.factor": 3}))
        victim = cluster.brokers[cluster.controller()]
        self.bootstrap = victim.address
        self.braid("topic create t --partitions 3")
        self.braid(f"topic create alone --replica-assignment {victim.id}")
        for group in ("g0", "g1", "g2"):
            self.braid(f"topic consume t --group {group}")
        producer, consumer = self.start("topic produce t -K :"), self.start("topic consume t --follow -n 40")
        for numbers in (range(20), range(20, 40)):
            sent = [f"{number}\n".encode() for number in numbers]
            producer.stdin.write(b"".join(line.strip() + b":" + line for line in sent))
            self.assertCountEqual([self.next_line(consumer) for _ in sent], sent)
            victim.kill()
        producer.stdin.close()
        self.assertEqual((producer.wait(PATIENCE_SECONDS), consumer.wait(PATIENCE_SECONDS)), (0, 0))

        self.bootstrap = cluster.bootstrap
        self.assertEqual([self.json(f"group describe {each['group']}")["lag"] for each in self.json("group list")], [40, 40, 40])
        (offline,) = self.json("topic describe alone")["partitions"]
        self.assertEqual((offline["leader"], offline["end_offset"]), (None, None))
        self.assert_fails("topic consume alone --timeout 1", "timed out after 1 s")

    def test_follow_outlives_a_restart_and_finds_added_partitions(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        broker = self.enterContext(Broker({"listeners": f"PLAINTEXT://{self.bootstrap}"}))
        self.braid("topic produce t", stdin=b"before\n")
        consumer = self.start("topic consume t --follow --fields partition,value")
        self.assertEqual(self.next_line(consumer), b"0\tbefore\n")
        broker.process.stdout.close()
        self.assertEqual(broker.stop(), 0)
        broker.start()
        self.braid("topic alter t --partitions 2")
        self.braid("topic produce t --partition 1", stdin=b"after\n")
        self.assertEqual(self.next_line(consumer), b"1\tafter\n")
        self.braid("topic delete t")
        self.assertEqual(consumer.wait(PATIENCE_SECONDS), 1)
        self.assertIn(b"topic t does not exist", consumer.stderr.read())


class FaultyNetwork(CliCase):
    def start_behind_proxy(self, alter, settings=None):
        """`alter(api_key, response)` may change the response, and returns true to close the connection instead."""
        def read_frame(stream):
            prefix = stream.read(4)
            return bytearray(prefix + stream.read(int.from_bytes(prefix, "big")))

        def relay(client, *_):
            with (contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as upstream,
                  client.makefile("rb") as requests, upstream.makefile("rb") as responses):
                while request := read_frame(requests):
                    upstream.sendall(request)
                    if alter(int.from_bytes(request[4:6], "big"), response := read_frame(responses)):
                        return
                    client.sendall(response)

        port, proxy = reserve_port(), self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), relay))
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        self.addCleanup(proxy.shutdown)
        self.bootstrap = f"127.0.0.1:{proxy.server_address[1]}"
        self.enterContext(Broker({"listeners": f"PLAINTEXT://127.0.0.1:{port}", "advertised.listeners": f"PLAINTEXT://{self.bootstrap}", **(settings or {})}))

    def test_lost_responses_duplicate_nothing(self):
        to_lose = [CREATE_TOPICS, PRODUCE, PRODUCE, FETCH]
        self.start_behind_proxy(lambda key, _: key in to_lose and not to_lose.remove(key))
        self.assert_fails("topic create t", "the change may still have been applied")
        self.braid("topic produce t", stdin=b"a\nb\n")
        self.assertEqual(self.braid("topic consume t"), "a\nb\n")
        self.assertEqual(to_lose, [])

    def test_a_corrupt_batch_is_not_printed(self):
        def corrupt(key, response):
            if key == FETCH:
                response[:] = response.replace(b"payload", b"paYload")

        self.start_behind_proxy(corrupt)
        self.braid("topic produce t", stdin=b"payload\n")
        self.assert_fails("topic consume t", "t-0: cannot read the record batch at offset 0: its CRC does not match")

    def test_a_producer_gives_up_on_a_topic_that_is_not_created(self):
        self.start_behind_proxy(lambda *_: False, {"auto.create.topics.enable": "false"})
        self.assert_fails("topic produce t --timeout 3", "topic t does not exist", stdin=b"x\n")

    def test_an_unreachable_or_silent_server_is_named(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        self.assert_fails("group list", f"cannot connect to {self.bootstrap}: Connection refused")
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.bootstrap = f"127.0.0.1:{silent.getsockname()[1]}"
        self.assert_fails("topic list --timeout 0.2", f"timed out.*{self.bootstrap}|{self.bootstrap}: timed out")


class NothingIsSilent(CliCase):
    def setUp(self):
        self.bootstrap = f"127.0.0.1:{self.enterContext(Broker(FAST_GROUPS)).port}"
        self.braid("topic create t")

    def test_follow_waits_for_a_start_beyond_the_end(self):
        year_2100 = 4_102_444_800_000
        self.braid("topic alter t --config", f"message.timestamp.after.max.ms={year_2100}")
        consumers = [self.start(f"topic consume t --follow -n 2 {start}") for start in ("--offset 1 -g a", f"--since {year_2100} -g b")]
        eventually(lambda: len(self.json("group list")) == 2, "both commands to commit their position")
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap})
        for value, timestamp in (("early", year_2100 - 1), ("first", year_2100), ("second", year_2100 - 1)):
            producer.produce("t", value, timestamp=timestamp)
        self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
        self.assertEqual([each.communicate(timeout=PATIENCE_SECONDS)[0] for each in consumers], [b"first\nsecond\n"] * 2)

    def test_a_committed_offset_beyond_the_end_is_an_error(self):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": "g"})
        self.addCleanup(consumer.close)
        consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, 99)], asynchronous=False)
        self.braid("topic produce t", stdin=b"a\n")
        self.assert_fails("topic consume t -g g", "offset 99 of group g is beyond the end of t-0, which is 1")

    def test_a_signal_ends_a_consumer_whose_output_is_blocked(self):
        text = "first\n" + "x" * 400_000 + "\n"
        self.braid("topic produce t --compression lz4", stdin=text.encode())
        consumer = self.start("topic consume t -g g")
        self.assertEqual(self.next_line(consumer), b"first\n")
        self.assertEqual(consumer.stdout.read(1), b"x")
        consumer.send_signal(signal.SIGINT)
        self.assertEqual(consumer.wait(PATIENCE_SECONDS), 130)
        self.assertIn(b"were not committed", consumer.stderr.read())
        self.assertTrue(self.braid("topic consume t -g g").endswith(text.removeprefix("first\n")))

    def test_deleting_a_misspelled_key_changes_nothing(self):
        self.assert_fails("topic alter t --delete-config retention.mss --config retention.bytes=1", "no key retention.mss; did you mean retention.ms")
        self.assertEqual(self.json("topic describe t")["configs"], {})
        self.braid("topic alter t --delete-config retention.ms --delete-config tag.header")

    def test_security_keys_that_are_not_used_get_a_warning(self):
        file = properties_file({"security.protocoll": "SASL_SSL", "sasl.mechanism": "PLAIN", "ssl.truststore.type": "PEM"})
        self.assert_fails(f"topic list --command-config {file}",
                          r"sasl.mechanism .*check security.protocol\n.*protocoll in .* no effect\n.*ssl.truststore", code=0)


class Security(CliCase):
    def test_command_config_logs_in_and_refusals_name_their_cause(self):
        def config(protocol, mechanism="PLAIN", user="alice", password=PASSWORD):
            login = f'{PLAIN_MODULE} username={user} password="{password}";'
            return "--command-config " + str(properties_file(TRUST | {"bootstrap.servers": f"127.0.0.1:{broker.ports[protocol]}", "acks": 1,
                                                                      "security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.jaas.config": login}))

        with SecureBroker(FAST_GROUPS | AUTHORIZER | {"super.users": "User:alice"}) as broker:
            scram, text = config("SASL_SSL", "SCRAM-SHA-512"), ("x" * 999 + "\n") * 3000
            self.braid(f"topic create t {scram}")
            self.braid(f"topic produce t {scram}", stdin=text.encode())
            self.assertEqual(self.braid(f"topic consume t --group g {scram}"), text)
            self.assertEqual(self.json(f"group describe g {config('SASL_PLAINTEXT')}")["lag"], 0)
            self.assert_fails(f"topic list {config('SSL')}", "acks in --command-config has no effect", code=0)
            bob = config("SASL_SSL", user="bob", password="hush-bob")
            for command, cause in ((f"topic consume t {bob}", "TOPIC_AUTHORIZATION_FAILED"), (f"group describe g {bob}", "GROUP_AUTHORIZATION_FAILED"),
                                   (f"topic list {config('SASL_SSL', password='hush-wrong')}", "(?i)authentication.failed"),
                                   (f"topic list -b 127.0.0.1:{broker.ports['SSL']}", "needs --command-config")):
                self.assert_fails(command, cause)


if __name__ == "__main__":
    unittest.main()
