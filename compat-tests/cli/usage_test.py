"""Help, usage errors and --check-config. None of them needs a broker."""

import json
import pathlib
import re
import unittest

from cli_case import CliCase
from harness.server_process import reserve_port

ROOT = pathlib.Path(__file__).resolve().parents[2]


def subcommands(text):
    return re.findall(r"^  ([a-z-]+) ", text.partition("Subcommands:\n")[2].partition("\n\n")[0], re.MULTILINE)


class Help(CliCase):
    def test_a_missing_or_unknown_subcommand_lists_them_all(self):
        for command, parent, one in (("", "", "serve"), ("topic", "topic", "consume"), ("group", "group", "reset-offsets"),
                                     ("inspect", "inspect", "verify"), ("inspect /var/lib/braid", "inspect", "where"), ("help nothing", "", "topic")):
            with self.subTest(command):
                done = self.attempt(command)
                self.assertEqual((done.returncode, done.stdout), (2, b""))
                self.assertIn(one, subcommands(done.stderr.decode()))
                self.assertEqual(subcommands(done.stderr.decode()), subcommands(self.braid(f"help {parent}")))
        self.assert_fails("topic craete t", r"unknown subcommand craete; did you mean create\?", code=2)

    def test_a_guessed_command_gets_a_hint(self):
        for guess, meant in (("consume t", "topic consume"), ("produce t", "topic produce"), ("topic ls", "topic list"), ("group rm g", "group delete"),
                             ("topic --list", "topic list"), ("topics", "topic"), ("kafka-consumer-groups.sh", "group"), ("topic tail t", "topic consume"),
                             ("group seek g", "group reset-offsets"), ("cluster info", "cluster describe"), ("user show", "user list"),
                             ("consume topic t", "topic consume"), ("topic lag", "group list"), ("group consume", "topic consume"), ("start", "serve"),
                             ("help topic ls", "topic list")):
            with self.subTest(guess):
                self.assert_fails(guess, rf"; did you mean `braid {meant}`\?\n", code=2)
        self.assert_fails("ls", "`braid topic list` or `braid group list`", code=2)
        self.assert_fails("topic frobnicate", "unknown subcommand frobnicate\n", code=2)

    def test_help_is_the_same_as_the_option(self):
        for command in ("", "topic", "topic create", "group reset-offsets", "inspect find"):
            self.assertEqual(self.braid(f"help {command}"), self.braid(f"{command} --help"))

    def test_no_help_shows_the_terms_of_the_parser(self):
        commands = [""]
        for command in commands:
            text = self.braid(f"help {command}")
            self.assertNotRegex(text, r"REQUIRED|Excludes:|Needs:|Env:|Option Group|Positionals|Exactly|At (least|most) 1|[A-Z]:[A-Z]+ in|:\{|\bU?INT\b|FLOAT"
                                      r"|NONNEGATIVE|POSITIVE|[A-Z}]=\d|default: [^\n]*default: ", command)
            commands += [f"{command} {name}" for name in subcommands(text)]
        self.assertIn(" inspect verify", commands)

    def test_the_manual_names_every_subcommand_and_option(self):
        man_page, reference = (ROOT / "packaging/braid.1").read_text().replace("\\-", "-"), (ROOT / "docs/reference/command_line.md").read_text()
        for parent in ("topic", "group", "user", "token", "acl", "quota", "config", "transaction", "cluster", "mirror", "remote"):
            for name in subcommands(self.braid(f"help {parent}")):
                self.assertIn(name, man_page)
                self.assertIn(f"`braid {parent} {name}", reference)
                for option in set(re.findall(r"--[a-z-]+", self.braid(f"help {parent} {name}"))) - {"--help"}:
                    self.assertIn(option, reference)


class BadUsage(CliCase):
    def test_it_is_refused_before_connecting(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        for command, message in (("topic create", "TOPIC is required"), ("topic create t --partitions 0", "from 1 to"),
                                 ("topic create t --replication-factor 32768", "from 1 to 32767"), ("topic create t --config x", "KEY=VALUE"),
                                 ("topic create t --replica-assignment 1:x", "broker ids"), (f"topic create {'t' * 32768}", "longer than"),
                                 ("topic alter t", "one of --partitions, --config, --delete-config"), ("topic produce t -k a -K :", "excludes"),
                                 ("topic produce t --compression brotli", "zstd"), ("topic consume t --offset soon", "whole number"),
                                 ("topic consume t --since yesterday", "malformed time"), ("topic consume t --fields size", "partition,offset"),
                                 ("topic consume t --format-string %z", "%z is no directive"), ("topic consume t -f %k%", "% is no directive"),
                                 ("topic consume t --format %d{go}", "no modifier"), ("topic consume t -f %k --fields key", "excludes"),
                                 ("topic consume t --time-format local", "ms or iso"), ("topic consume t --tag ,", "empty"),
                                 ("topic consume", "TOPIC is required"), ("topic list --regex (", "invalid regular expression"),
                                 ("topic --internal list", "must follow `braid topic list`"),
                                 ("topic list --timeout nan", "above 0"), ("topic list -b localhost:x", "HOST:PORT"),
                                 ("topic list --command-config /no/such/file", "cannot open"), ("group reset-offsets g --to-latest", "--all-topics"),
                                 ("group reset-offsets g --all-topics", "--to-earliest"), ("group reset-offsets g --topic t:a --to-latest", "TOPIC:0"),
                                 ("group reset-offsets g --all-topics --to-latest --shift-by 1", "--to-earliest")):
            with self.subTest(command[:80]):
                self.assert_fails(command, message, code=2)

    def test_an_option_of_kcat_or_rpk_gets_a_hint(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        for guess, meant in (("consume t -o beginning", "--offset earliest"), ("consume t -o end", "--offset latest"), ("consume t -o 5", "--offset OFFSET"),
                             ("consume t -o -5", "--last N"), ("consume t -o s@1700000000000", "--since"), ("consume t -o :end", "--offset earliest"),
                             ("consume t --offset start", "--offset earliest"), ("consume t --offset=-5", "--last N"), ("consume t -c5", "--max-messages"),
                             ("consume t --num 5", "--max-messages"), ("consume t -J", "--format json"), ("consume t -G g", "--group"),
                             ("produce t -z lz4", "--compression"), ("produce t -f %k", "--key-separator"), ("list -X a=b", "--command-config"),
                             ("consume t -e", "the default")):
            with self.subTest(guess):
                self.assert_fails(f"topic {guess}", f", use {meant}", code=2)

    def test_the_message_is_in_the_users_terms(self):
        self.bootstrap = f"127.0.0.1:{reserve_port()}"
        for command, message in (("group list one two three", "braid group list: these arguments were not expected: one two three\n"),
                                 ("topic alter t --partitons 3", r"not expected: --partitons; did you mean --partitions\?"),
                                 ("topic list -o json -o text", "--format is given more than once"),
                                 ("group reset-offsets g --to-latest", "give exactly one of --topic, --all-topics"),
                                 ("topic create orders 3", "write -p 3"), ("topic create t -c a=1 b=2", "its own -c"),
                                 ("topic create t -c retention.ms=7x", "malformed duration"), ("topic create t -c retention.ms=1M", "ambiguous"),
                                 ("config set --topic t segment.bytes=1Gbit", "malformed size"), ("health --wait soon", "above 0"),
                                 ("health --address 127.0.0.1:1", "excludes"), ("version", "not expected: --bootstrap-server")):
            with self.subTest(command):
                self.assert_fails(command, message, code=2)
        self.bootstrap = ""
        self.assert_fails("topic list --timeout", "--timeout needs a value", code=2)


class CheckConfig(CliCase):
    def test_success_is_confirmed(self):
        check = "serve --check-config --override listeners=PLAINTEXT://127.0.0.1:0"
        self.assertEqual(self.braid(check), "The configuration is valid.\n")
        self.assertEqual(self.json(f"{check} --override no.such.key=1"), {"valid": True, "warnings": 1})
        self.assertEqual(self.attempt(f"{check} --override num.partitions=0").stdout, b"")

    def test_failure_is_json_too(self):
        for setting, cause in (("num.partitions=\"\x01", "num.partitions"), ("no-value", "KEY=VALUE"), ("listeners=SSL://127.0.0.1:0", "ssl.keystore")):
            done = self.attempt("serve --check-config -o json --override", setting)
            result = json.loads(done.stdout)
            self.assertEqual((done.returncode, result["valid"], len(result["errors"]), result["omitted_errors"]), (2, False, 1, 0), result)
            self.assertIn(cause, result["errors"][0])
            self.assertIn(cause, done.stderr.decode())

    def test_a_mistyped_key_gets_a_suggestion(self):
        for key, meant in (("storage.layot", "storage.layout"), ("num.partitoins", "num.partitions"), ("Log_Dirs", "log.dirs"), ("no.such.key", None),
                           ("listener.name.a.ssl.keystore.locaton", "listener.name.a.ssl.keystore.location")):
            said = self.attempt(f"serve --check-config --override {key}=1").stderr.decode()
            self.assertEqual(re.findall(r"did you mean (\S+)\?", said), [meant] if meant else [], said)


if __name__ == "__main__":
    unittest.main()
