"""Times, files and settings as people type and save them, and shell completion."""

import json
import os
import re
import shlex
import subprocess
import time
import unittest

import confluent_kafka

from cli_case import FAST_GROUPS, CliCase
from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.certificates import AUTHORITY, Identity, file_with
from harness.secure_broker import PLAIN_MODULE, SecureBroker
from harness.server_process import reserve_port

BOM = "\N{BYTE ORDER MARK}".encode()
HOUR_MS = 3_600_000


class OneBroker(CliCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Broker(FAST_GROUPS | {"log.retention.ms": -1, "storage.layout": "commitlog"}))
        cls.bootstrap = f"127.0.0.1:{cls.broker.port}"

    def write(self, topic, records):
        self.braid(f"topic produce {topic} --json", stdin="".join(json.dumps(record) + "\n" for record in records).encode())

    def values(self, arguments):
        return sorted(self.braid(f"topic consume {arguments}").split())


class Times(OneBroker):
    def test_a_number_in_another_unit_or_notation_is_refused_by_every_command(self):
        for command in ("group reset-offsets g --topic t --execute --to-datetime", "topic consume t --since", "topic consume t --until",
                        "inspect find /nowhere --topic t --key k --since", "inspect find /nowhere --topic t --key k --until"):
            with self.subTest(command):
                self.bootstrap = "" if command.startswith("inspect") else type(self).bootstrap
                self.assert_fails(f"{command} 1700000000", r"looks like seconds since 1970 \(write 2023-11-14T22:13:20Z\)", code=2)
                self.assert_fails(f"{command} 20261226", r"looks like a date \(write 2026-12-26T00:00:00Z\)", code=2)

    def test_periods_and_resets_take_ages_and_print_the_resolved_time(self):
        now = int(time.time() * 1000)
        self.write("aged", [{"value": f"{hours}h", "timestamp": now - hours * HOUR_MS} for hours in (9, 7, 5, 3, 1)])
        for options, expected in (("--since 4h", "1h 3h"), ("--until 6h", "7h 9h"), ("--since 8h --until 2h", "3h 5h 7h"),
                                  (f"--until {now - 7 * HOUR_MS}", "7h 9h"), ("--until 2h --last 2", "3h 5h"), ("--since 4h --last 9", "1h 3h"),
                                  ("--until 6h -g steps", "7h 9h"), ("--until 4h -g steps", "5h"), ("--since 0 --timeout 2m -n 1", "9h")):
            self.assertEqual(self.values(f"aged {options}"), expected.split(), options)
        self.assert_fails("topic consume aged --until 2001-01-01", "no records until 2001-01-01T00:00:00Z", code=0)
        self.assert_fails("topic consume aged --since 1h --until 2h", "--since .* is later than --until", code=2)
        reset = "group reset-offsets g --topic aged --to-datetime"
        self.assertEqual(self.json(f"{reset} 4h")["offsets"][0]["new_offset"], 3)
        self.assertEqual(self.json(f"{reset} @1700000000")["timestamp"], 1_700_000_000_000)
        self.assert_fails(f"{reset} 2023-11-15T00:13:20+02:00", "the time is 2023-11-14T22:13:20Z", code=0)


class Produce(OneBroker):
    def stored(self, topic, options, text):
        self.braid(f"topic produce {topic} {options}", stdin=text)
        return [(each["key"], each["value"]) for each in self.records(topic)]

    def test_line_ends_and_byte_order_marks_are_not_data(self):
        for number, text in enumerate((b"a:1\r\nb:NULL\r\n", BOM + b"a:1\r\nb:NULL", b"a:1\rb:NULL\r", BOM + b"a:1\n" + BOM + b"b:NULL\n",
                                       b"a:1\n \nb:NULL\n\n")):
            self.assertEqual(self.stored(f"saved{number}", "-K : --null-marker NULL", text), [("a", "1"), ("b", None)], text)
        self.assertEqual(self.stored("exact", "-K : --raw", BOM + b"a:1\r2\r\n"), [("\N{BYTE ORDER MARK}a", "1\r2\r")])

    def test_wide_encodings_are_refused_by_name(self):
        for encoding in ("utf-16", "utf-16-le", "utf-16-be", "utf-32"):
            self.assert_fails("topic produce wide", f"line 1 is {encoding[:6].upper()} text.* 0 record", stdin="key:value\r\n".encode(encoding))

    def test_a_separator_may_have_escapes(self):
        for number, (typed, meant) in enumerate(((r"\t", "\t"), (r"\0", "\0"), (r"\001", "\1"), (r"\x1f", "\x1f"), (r"\u2192", "→"), ("\\", "\\"),
                                                 (r"\|", r"\|"), (r"\\t", r"\t"))):
            self.assertEqual(self.stored(f"split{number}", rf"-K {typed} --null-marker \N", rf"key{meant}\N".encode()), [("key", None)], typed)
        self.assert_fails(r"topic produce t -K \n", "line break", code=2)

    def test_a_carriage_return_that_an_option_names_is_data(self):
        for number, (options, text) in enumerate(((("-K", "\r"), b"a\rNULL\n"), (("-K", r"\r", "--raw"), b"a\rNULL\n"), (("-K", ":"), b"a:NULL\r\n"))):
            self.braid(f"topic produce return{number}", *options, "--null-marker", text[2:-1].decode(), stdin=text)
            self.assertEqual([(each["key"], each["value"]) for each in self.records(f"return{number}")], [("a", None)], options)

    def test_json_is_a_lossless_round_trip(self):
        for topic, partitions in (("original", 3), ("copy", 3), ("narrow", 1)):
            self.braid(f"topic create {topic} --partitions {partitions}")
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap})
        fields = (None, b"", b"null", bytes(range(256)), bytes(range(128)), BOM + "é😀\u2028\r\n".encode())
        for number, (key, value) in enumerate((key, value) for key in fields for value in fields):
            producer.produce("original", value, key, number % 3, timestamp=1_700_000_000 - number, headers=[("h", key), ("h", value), ("", b"x")][:number % 4])
        self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
        dump = self.braid("topic consume original --format json").encode()
        self.braid("topic produce copy --json", stdin=BOM + dump.replace(b"\n", b"\r\n\r\n"))

        def contents(topic):
            lines = self.braid(f"topic consume {topic} --format json").split("\n")[:-1]
            return sorted((json.loads(line) | {"topic": None} for line in lines), key=lambda each: (each["partition"], each["offset"]))

        self.assertEqual(len(contents("original")), 36)
        self.assertEqual(contents("copy"), contents("original"))
        self.assert_fails("topic produce narrow --json", "line 1 is for partition 2, but the topic has 1", stdin=b'{"value":"v","partition":2}')
        self.braid("topic produce narrow --json --ignore-fields partition,timestamp -H extra=1", stdin=dump)
        self.assertEqual([(each["timestamp"] > 10**12, each["headers"][-1]["key"]) for each in contents("narrow")], [(True, "extra")] * 36)

    def test_timestamps_that_the_topic_would_not_keep_get_a_warning(self):
        for topic, config, warning in (("short", "retention.ms=86400000", "line 1 is from 2023-11-14.*retention.ms"),
                                       ("stamped", "message.timestamp.type=LogAppendTime", "replaces timestamps"), ("kept", "retention.ms=-1", r"\A\Z")):
            self.braid(f"topic create {topic} --config {config}")
            self.assert_fails(f"topic produce {topic} --json", warning, code=0, stdin=b'{"value":"v","timestamp":1700000000000}')

    def test_other_json_is_refused_with_its_line(self):
        for line, cause in (("{", "is not a JSON object"), ('{"id":1}', "lacks a member value"), ('{"value":{}}', "has a value that is neither"),
                            ('{"value":"","kye":""}', "has the unknown member 'kye'"), ('{"value_hex":"f"}', "has a value_hex that is not"),
                            ('{"value":"","headers":{"a":"b"}}', "has headers that"), ('{"value":"","timestamp":1.5}', "has a timestamp that")):
            self.assert_fails("topic produce strict --json", f"line 2 {cause}.* 1 record", stdin=b'{"value":"v"}\n' + line.encode())

    def test_a_line_of_json_has_a_limit(self):
        self.assert_fails("topic produce bounded --json", f"line 1 is longer than {64 << 20} bytes", stdin=b'{"value":"' + b"a" * (64 << 20))
        self.assert_fails("topic produce bounded --json", "line 1 has more than 1000000 JSON values", stdin=b"[" + b"0," * 1_000_000 + b"0]")


class Consume(OneBroker):
    def test_rpks_format_option_gets_a_hint(self):
        self.write("formatted", [{"value": "v"}])
        self.assert_fails("topic consume formatted -f json", "json does not exist; -f means --follow, and the output format is --format json")

    def test_no_control_character_reaches_a_terminal_or_the_log(self):
        text = "a\x7f\x85\x9b\u2028b"
        self.write("controls", [{"key": text, "value": text, "headers": [{"key": text, "value": text}]}])
        self.braid("topic consume controls --group", text)
        for command in ("topic consume controls --fields key,headers,value", "topic consume controls -o json", "group list", "group list -o json"):
            shown = subprocess.run(["script", "-qec", shlex.join(self.words(command)), "/dev/null"], stdin=subprocess.DEVNULL, capture_output=True,
                                   timeout=PATIENCE_SECONDS, check=True).stdout.decode()
            self.assertIn(r"a\u007f\u0085\u009b\u2028b" if "json" in command else r"a\x7f\xc2\x85\xc2\x9b\xe2\x80\xa8b", shown)
            self.assertNotIn("\x9b", shown)
        self.assertEqual(self.braid("topic consume controls"), f"{text}\n", "a pipe gets the bytes")
        self.braid("group delete", text)
        self.assertNotIn("\x9b", "".join(self.broker.logged("operation=DeleteGroups")))

    def test_an_offset_beyond_the_end_gets_a_message(self):
        self.braid("topic produce three", stdin=b"a\nb\nc\n")
        self.assert_fails("topic consume three --offset 99", "offset 99 is beyond the end of three-0, which is 3", code=0)
        self.assertEqual(self.attempt("topic consume three --offset 3").stderr, b"")
        self.assert_fails("topic consume three --offset=-2", "--last", code=2)
        self.bootstrap = ""
        for listing in (f"consumequeue {self.broker.directory} three 0", f"commitlog {self.broker.directory}"):
            self.assert_fails(f"inspect {listing} --from 999999999", "no entry was found from 999999999 on", code=0)

    def test_the_last_records_are_the_newest_of_all_partitions(self):
        self.braid("topic create spread --partitions 4")
        self.write("spread", [{"value": f"{number:02}", "timestamp": 1000 + number, "partition": 0 if number > 35 else number % 3} for number in range(40)])
        for count in (1, 7, 40, 1_000_000):
            self.assertEqual(self.values(f"spread --last {count}"), [f"{number:02}" for number in range(40)][-count:])
        self.assertEqual(self.values("spread --last 2 -p 1"), ["31", "34"])
        tail = self.start("topic consume spread --last 1 --follow")
        self.assertEqual(self.next_line(tail), b"39\n")
        self.write("spread", [{"value": "new", "partition": 3}])
        self.assertEqual(self.next_line(tail), b"new\n")

    def test_markers_and_aborted_records_neither_count_nor_end_a_period(self):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap, "transactional.id": "gaps"})
        self.braid("topic create gaps")
        producer.init_transactions(PATIENCE_SECONDS)
        for number, value in enumerate(("a", "b", "c", None)):
            producer.begin_transaction()
            for _ in range(1 if value else 30):
                producer.produce("gaps", value, timestamp=1000 + number)
            self.assertEqual(producer.flush(PATIENCE_SECONDS), 0)
            (producer.commit_transaction if value else producer.abort_transaction)(PATIENCE_SECONDS)
        for options, expected in (("--last 2", "bc"), ("--until 1001", "ab"), ("--until 1001 --last 1", "b")):
            self.assertEqual(self.values(f"gaps {options}"), list(expected), options)

    def test_describe_says_that_a_topic_is_a_mirror_until_it_is_promoted(self):
        self.braid("topic create mirrored")
        self.assertIs(self.json("topic describe mirrored")["read_only_mirror"], False)
        mirror = self.enterContext(Broker({"mirror.bootstrap.servers": self.bootstrap, "mirror.topics": "mirrored", "mirror.groups": "none",
                                           "mirror.refresh.interval.ms": 100}))
        self.bootstrap = f"127.0.0.1:{mirror.port}"
        eventually(lambda: b"read-only mirror" in self.attempt("topic describe mirrored").stdout, "the copy")
        self.assertIs(self.json("topic describe mirrored")["read_only_mirror"], True)
        self.braid("mirror promote mirrored --force")
        self.assertIs(self.json("topic describe mirrored")["read_only_mirror"], False)


class Connection(CliCase):
    PASSWORD = 'hush\\u"x\\'

    @classmethod
    def setUpClass(cls):
        quoted = cls.PASSWORD.replace("\\", "\\\\").replace('"', '\\"')
        broker = cls.enterClassContext(SecureBroker({"sasl.jaas.config": f'{PLAIN_MODULE} user_ann="{quoted}";',
                                                     "listener.name.ssl.ssl.client.auth": "required"}))
        cls.servers = {name: f"127.0.0.1:{port}" for name, port in broker.ports.items()}
        cls.login = (f"# kcat.conf\nmetadata.broker.list={cls.servers['SASL_SSL']}\nsecurity.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\nsasl.username=ann\n"
                     f"sasl.password={cls.PASSWORD}\nssl.ca.location={AUTHORITY.certificate_file}\nssl.endpoint.identification.algorithm=none\n")

    def assert_connects(self, command, stdin=b""):
        done = self.attempt(command, stdin=stdin)
        self.assertEqual((done.returncode, done.stderr), (0, b""))

    def test_librdkafkas_files_work_however_they_were_saved_and_from_a_pipe(self):
        own = Identity("CN=client", AUTHORITY)
        certificate = (f"bootstrap.servers={self.servers['SSL']}\nsecurity.protocol=SSL\nssl.ca.location={AUTHORITY.certificate_file}\n"
                       f"ssl.certificate.location={own.certificate_file}\nssl.key.location={file_with(own.key_pem('hush'))}\nssl.key.password=hush\n")
        for text in (self.login, certificate):
            self.assert_connects(f"topic list --command-config {file_with(text)}")
            self.assert_connects("group list --command-config -", BOM + text.strip().replace("\n", "\r\n").encode())

    def test_a_java_clients_file_ignores_librdkafkas_keys(self):
        quoted = self.PASSWORD.replace("\\", "\\" * 4).replace('"', '\\\\"')
        login = (f"bootstrap.servers={self.servers['SASL_SSL']}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\n"
                 f'ssl.truststore.location={AUTHORITY.certificate_file}\nsasl.jaas.config={PLAIN_MODULE} username="ann" password="{quoted}";\n')
        for text in (login, f"bootstrap.servers={self.servers['PLAINTEXT']}\n"):
            for key in ("ssl.key.pem", "ssl.certificate.location", "ssl.ca.pem"):
                self.assert_fails(f"topic list --command-config {file_with(f'{text}{key}=/nowhere')}", "has no effect", code=0)

    def test_a_key_store_of_certificates_takes_its_key_from_a_second_file(self):
        own = Identity("CN=client", AUTHORITY)
        text = (f"bootstrap.servers={self.servers['SSL']}\nsecurity.protocol=SSL\nssl.truststore.location={AUTHORITY.certificate_file}\n"
                f"ssl.keystore.location={own.certificate_file}\nssl.key.location={file_with(own.key_pem('hush'))}\nssl.key.password=hush\n")
        self.assert_connects(f"topic list --command-config {file_with(text)}")

    def test_a_broker_ignores_the_variables_of_clients(self):
        with Broker(environment={"BRAID_BOOTSTRAP_SERVER": "localhost:x", "BRAID_COMMAND_CONFIG": "/no/such/file"}) as broker:
            self.assertNotRegex(broker.log(), "(?i)nowhere|/no/such|bootstrap.server|command.config")

    def test_files_that_cannot_work_are_named(self):
        wide_authority = self.login.replace(str(AUTHORITY.certificate_file), str(file_with(AUTHORITY.pem.encode("utf-16"))))
        for text, cause in ((self.login.encode("utf-16"), "is UTF-16 text"), (wide_authority.encode(), "ssl.ca.location.*is UTF-16 text"),
                            (self.login.replace("sasl.username=ann", "").encode(), "librdkafka's sasl.username")):
            self.assert_fails("topic list --command-config /dev/stdin", cause, code=2, stdin=text)
        for path in ("/dev/stdin", "-"):
            self.assert_fails(f"topic produce t --command-config {path}", "cannot hold both", stdin=self.login.encode())

    def test_variables_stand_in_for_options_and_options_win(self):
        closed, login = f"127.0.0.1:{reserve_port()}", str(file_with(self.login))
        self.environment = {"BRAID_COMMAND_CONFIG": login}
        self.assert_connects("topic list")
        self.environment = {"BRAID_BOOTSTRAP_SERVER": self.servers["PLAINTEXT"]}
        self.assert_connects("mirror status")
        self.environment = {"BRAID_BOOTSTRAP_SERVER": closed, "BRAID_COMMAND_CONFIG": login}
        for command in ("topic list", "group list", "bench"):
            self.assert_fails(command, closed)
        self.assert_connects(f"topic list -b {self.servers['SASL_SSL']}")
        self.assert_connects(f"topic list --command-config {login}")
        self.environment = {"BRAID_BOOTSTRAP_SERVER": "localhost:x"}
        self.assert_fails("topic list", "BRAID_BOOTSTRAP_SERVER: ", code=2)
        self.environment = {"BRAID_BOOTSTRAP_SERVER": closed, "BRAID_COMMAND_CONFIG": "/no/such/file"}
        self.assert_fails("topic list", "BRAID_COMMAND_CONFIG: cannot open", code=2)


class Completion(CliCase):
    def candidates(self, *words):
        return [line.partition("\t")[0] for line in self.braid("--complete", *words).splitlines()]

    def test_it_offers_what_the_help_lists(self):
        for command in ("", "topic", "inspect"):
            listed = re.findall(r"(?m)^  ([a-z-]+) ", self.braid(f"help {command}").partition("Subcommands:\n")[2].partition("\n\n")[0])
            self.assertEqual(self.candidates(*command.split(), ""), sorted(listed))
        for line, expected in (("group reset-offsets g --to-", "--to-datetime --to-earliest --to-latest --to-offset"), ("help topic con", "consume"),
                               ("topic list -o ", "json text"), ("topic list --format = j", "json"), ("topic list --command-config ", ""),
                               ("topic produce t --raw --compression z", "zstd"), ("completion ", "bash fish zsh"), ("serve --sim", "")):
            self.assertEqual(self.candidates(*line.split(" ")), expected.split(), line)

    def test_bash_completes_with_the_printed_script(self):
        script = self.braid("completion bash") + 'COMP_WORDS=("$0" topic cons); COMP_CWORD=2; _braid "$0" cons topic; echo "${COMPREPLY[@]}"'
        done = subprocess.run(["bash", "-c", script, os.path.abspath(self.words("")[0])], capture_output=True, timeout=PATIENCE_SECONDS, check=True)
        self.assertEqual(done.stdout, b"consume\n")


if __name__ == "__main__":
    unittest.main()
