"""Each check finds what is planted, and nothing in a clean tree."""

import contextlib
import io
import json
import pathlib
import subprocess
import tempfile
import unittest

import compiler_warnings
import coverage
import layers
import links
import lint
import pages
import schema_users
import style
import test_names


class PlantedTree(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)

    def rules(self, check, path, text):
        """The rules that `check` finds broken in a tree of this one file."""
        full = pathlib.Path(self.folder.name) / path
        full.parent.mkdir(parents=True, exist_ok=True)
        full.write_text(text, encoding="utf-8")
        findings, read_count = check(self.folder.name)
        self.assertGreater(read_count, 0)
        full.unlink()
        return [finding.rule for finding in findings]


class Layers(PlantedTree):
    def test_downward_includes_pass(self):
        self.assertEqual(self.rules(layers.check, "broker/net/a.cc", '#include "protocol/wire/frame.h"\n#include "broker/net/a.h"\n'), [])

    def test_each_upward_or_sideways_include_is_found(self):
        for path, target in [("protocol/base/a.h", "protocol/wire/reader.h"), ("protocol/wire/a.h", "protocol/records/record_batch.h"),
                             ("protocol/records/a.cc", "protocol/messages/api.h"), ("protocol/messages/a.cc", "storage/types.h"),
                             ("storage/a.cc", "protocol/messages/api.h"), ("storage/a.cc", "broker/broker.h")]:
            with self.subTest(path=path, target=target):
                self.assertEqual(len(self.rules(layers.check, path, f'#include "{target}"\n')), 1)

    def test_folders_inside_broker_and_storage_have_an_order(self):
        for lower, upper in [("broker/logging", "broker/http"), ("broker/partition", "broker/metadata"), ("broker/api", "broker/api/data"),
                             ("broker/coordinator/groups", "broker/api"), ("storage/commitlog/format", "storage/commitlog"),
                             ("broker/metadata", "broker/metadata/topics"), ("tools/cli/client", "tools/cli")]:
            with self.subTest(lower=lower, upper=upper):
                self.assertEqual(self.rules(layers.check, f"{upper}/a.cc", f'#include "{lower}/b.h"\n'), [])
                self.assertEqual(len(self.rules(layers.check, f"{lower}/a.cc", f'#include "{upper}/b.h"\n')), 1)
        self.assertIn("no place", self.rules(layers.check, "broker/unlisted/a.cc", '#include "broker/limits.h"\n')[0])

    def test_a_subfolder_does_not_share_the_place_of_its_parent(self):
        self.assertIn("no place", self.rules(layers.check, "broker/net/unlisted/a.cc", '#include "broker/net/b.h"\n')[0])
        self.assertIn("no place", self.rules(layers.check, "broker/net/a.cc", '#include "broker/net/unlisted/b.h"\n')[0])

    def test_the_architecture_page_lists_the_folders_in_order(self):
        pathlib.Path(self.folder.name, "a.h").touch()
        rows = ["| `broker/net` | a |\n", "| `storage/env` | b |\n", "| `broker` | c |\n"]
        self.assertEqual(self.rules(layers.check, layers.ARCHITECTURE, "".join(rows)), [])
        self.assertEqual(self.rules(layers.check, layers.ARCHITECTURE, "".join(reversed(rows))), ["broker/net comes before broker/ in layers.py"])

    def test_handlers_do_not_call_the_store(self):
        for line in ["partition.store().log().read(plan);\n", "void read(storage::LogStore& store);\n"]:
            for path, findings in [("broker/api/data/a.cc", 1), ("broker/metadata/a.cc", 1), ("broker/partition/a.cc", 0)]:
                with self.subTest(path=path, line=line):
                    self.assertEqual(len(self.rules(layers.check, path, line)), findings)

    def test_partition_and_metadata_do_not_include_tiering(self):
        for lower in ["partition", "partition/read", "partition/remote", "metadata", "metadata/etcd"]:
            for upper in ["store", "format", "manifest", "rules", "catalog", "read", "service", "admin"]:
                with self.subTest(lower=lower, upper=upper):
                    self.assertEqual(len(self.rules(layers.check, f"broker/{lower}/a.cc", f'#include "broker/tiering/{upper}/b.h"\n')), 1)

    def test_handlers_do_not_choose_a_tier(self):
        for line in ["registry.remote_reader()->read();\n", "if (is_remote(partition, offset)) return;\n", "auto* state = partition->remote();\n",
                     "if (topic.settings->remote) return;\n", '#include "broker/partition/remote/remote_state.h"\n']:
            for folder, findings in [("api/data", 1), ("http", 1), ("indexing", 1), ("share/delivery", 1), ("partition/read", 0)]:
                with self.subTest(folder=folder, line=line):
                    self.assertEqual(len(self.rules(layers.check, f"broker/{folder}/a.cc", line)), findings)

    def test_the_outside_world_is_out_of_reach(self):
        for path, header in [("protocol/wire/a.cc", "<fstream>"), ("protocol/messages/a.h", "<spdlog/spdlog.h>"), ("storage/commitlog/a.cc", "<boost/asio.hpp>")]:
            with self.subTest(path=path):
                self.assertEqual(len(self.rules(layers.check, path, f"#include {header}\n")), 1)

    def test_what_is_for_tests_is_included_by_tests_alone(self):
        for target in ("protocol/testing/test_batches.h", "storage/testing/store_model.h"):
            with self.subTest(target=target):
                self.assertEqual(self.rules(layers.check, "storage/commitlog/a_test.cc", f'#include "{target}"\n'), [])
                self.assertEqual(len(self.rules(layers.check, "storage/commitlog/a.cc", f'#include "{target}"\n')), 1)

    def test_a_folder_without_a_place_is_found(self):
        self.assertEqual(len(self.rules(layers.check, "extras/a.cc", "#include <vector>\n")), 1)

    def test_an_include_without_its_path_is_found(self):
        self.assertEqual(len(self.rules(layers.check, "storage/a.cc", '#include "types.h"\n')), 1)


class Style(PlantedTree):
    def test_clean_code_passes(self):
        self.assertEqual(self.rules(style.check, "protocol/base/a.h", "#pragma once\nnamespace braid::protocol {\n}\n"), [])
        self.assertEqual(self.rules(style.check, "protocol/base/a_test.cc", "TEST(A, Holds) {\n  EXPECT_EQ(1, one());\n}\n"), [])

    def test_two_headers_may_not_define_one_type(self):
        header = "#pragma once\nnamespace braid::broker {\nstruct Reply {\n};\n}\n"
        pathlib.Path(self.folder.name, "broker").mkdir()
        pathlib.Path(self.folder.name, "broker/a.h").write_text(header, encoding="utf-8")
        self.assertEqual(self.rules(style.check, "broker/b.h", header), ["broker/a.h also defines Reply in this namespace"])
        self.assertEqual(self.rules(style.check, "broker/client/b.h", header.replace("broker", "client")), [])

    def test_each_planted_fault_is_found(self):
        for path, text in [
            ("protocol/base/long.cc", "\n" * 501),
            ("broker/net/connection_manager.cc", "\n"),
            ("storage/util/a.cc", "\n"),
            ("protocol/base/a.h", "namespace braid::protocol {\n}\n"),
            ("storage/a.cc", "namespace braid::broker {\n}\n"),
            ("storage/a.cc", "class LogManager {\n};\n"),
            ("storage/a.cc", "// " + "TO" + "DO: later\n"),
            ("broker/a.cc", "  std::this_thread::sleep_for(1s);\n"),
            ("broker/a.cc", "  throw std::runtime_error(\"x\");\n"),
            ("broker/a.cc", "  if (bad) throw 1;\n"),
            ("broker/a.cc", "} catch (...) {\n"),
            ("broker/a.cc", "auto t = std::chrono::system_clock::now();\n"),
            ("broker/a.cc", "int fd = ::open(path, 0);\n"),
            ("broker/a.cc", "std::ifstream in(path);\n"),
            ("storage/a.cc", "auto s = std::random_device()();\n"),
            ("storage/a.cc", "std::random_device entropy;\n"),
            ("protocol/base/a_test.cc", "TEST(A, Nothing) {\n  run();\n}\n"),
            ("protocol/base/a_test.cc", "TEST(A, Nothing) {\n  EXPECT_TRUE(true);\n}\n"),
            ("docs/a.md", "see " + "/ho" + "me/me/notes\n"),
            ("protocol/codegen/a.py", "#!/usr/bin/env python3\n"),
        ]:
            with self.subTest(path=path, text=text[:40]):
                self.assertEqual(len(self.rules(style.check, path, text)), 1)


class SchemaUsers(PlantedTree):
    def test_a_schema_whose_header_many_include_through_another_is_found(self):
        root = pathlib.Path(self.folder.name)
        (root / "group.h").write_text('#include "protocol/messages/group_record.h"\n', encoding="utf-8")
        for number in range(schema_users.SOURCES_MAX):
            (root / f"{number}.cc").write_text('#include "group.h"\n', encoding="utf-8")
        self.assertEqual(self.rules(schema_users.check, "group_record.schema", ""), [])
        (root / "more.cc").write_text('#include "group.h"\n', encoding="utf-8")
        self.assertEqual(len(self.rules(schema_users.check, "group_record.schema", "")), 1)


class CompilerWarnings(PlantedTree):
    def findings_after_compiling(self, source, launcher=(str(lint.ROOT / "cmake/record_warnings.sh"),)):
        build = pathlib.Path(self.folder.name)
        (build / "a.cc").write_text(source)
        command = "g++ -Wall -o a.o -c a.cc"
        (build / "compile_commands.json").write_text(json.dumps([{"directory": str(build), "command": command, "file": "a.cc"}]))
        subprocess.run([*launcher, *command.split()], cwd=build, check=True, capture_output=True)
        return [finding.rule for finding in compiler_warnings.check(self.folder.name)[0]]

    def test_a_warning_does_not_stop_the_build_but_fails_the_check_until_it_is_fixed(self):
        self.assertIn("-Wunused-variable", self.findings_after_compiling("void f() { int unused; }")[0])
        self.assertEqual(self.findings_after_compiling("void f() {}"), [])

    def test_an_object_without_recorded_diagnostics_is_found(self):
        self.assertEqual(len(self.findings_after_compiling("void f() {}", launcher=())), 1)

    def test_a_compiler_error_still_fails_the_build(self):
        with self.assertRaises(subprocess.CalledProcessError):
            self.findings_after_compiling("void f(")


class LintCache(PlantedTree):
    def test_only_a_header_that_the_source_reaches_invalidates_its_result(self):
        root = pathlib.Path(self.folder.name)
        (root / "generated").mkdir()
        texts = {"a.cc": '#include "direct.h"\n', "direct.h": '#include "message.h"\n', "generated/message.h": '#include "direct.h"\n', "other.h": ""}
        for name, text in texts.items():
            (root / name).write_text(text)

        def digest(*flags):
            lint.scan.cache_clear()
            return lint.inputs_digest([root / "a.cc"], [f"-I{root}", f"-I{root}/generated", *flags])

        self.assertNotEqual(digest(), digest("-DOTHER"))
        for name, text in texts.items():
            before = digest()
            (root / name).write_text(text + "// changed\n")
            self.assertEqual(digest() == before, name == "other.h", name)


class LintOfChanges(PlantedTree):
    def test_every_changed_file_is_covered_and_new_checks_cover_everything(self):
        root = pathlib.Path(self.folder.name)
        (root / "x/tidy").mkdir(parents=True)
        texts = {"a.cc": '#include "b.h"\n', "b.cc": '#include "b.h"\n', "b.h": '#include "inline.h"\n', "inline.h": "", "c.cc": "", ".clang-tidy": "",
                 "x/tidy/linters.py": "", "x/tidy/exempt.txt": "c.cc\n"}
        for name, text in texts.items():
            (root / name).write_text(text)
        subprocess.run("git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm first", shell=True, cwd=root, check=True)
        self.assertIsNone(lint.changed_since(root, "0123456789ab"))
        for name, text, expected in (("c.cc", "", set()), ("c.cc", "//", {"c.cc"}), ("new.cc", "", {"new.cc"}), ("b.h", "//", {"b.cc"}),
                                     ("inline.h", "//", {"a.cc"}), (".clang-tidy", "Checks: a", None), (".clang-tidy", "#", set()),
                                     ("x/tidy/linters.py", "#", set()),
                                     ("x/tidy/linters.py", '{"clang-tidy": "99"}', None), ("x/tidy/exempt.txt", "", {"c.cc"})):
            subprocess.run("git checkout -q . && git clean -qf", shell=True, cwd=root, check=True)
            (root / name).write_text(text)
            lint.scan.cache_clear()
            changed = lint.changed_since(root, "HEAD")
            self.assertEqual(changed and {path.name for path in lint.covering_sources(root, set(root.glob("*.cc")), changed)}, expected, name)


class LintReport(unittest.TestCase):
    def test_findings_are_counted_and_progress_is_printed_once_a_minute(self):
        now = [0]

        def results():
            for unit in range(5):
                now[0] += 30
                yield (False, "finding\n") if unit == 2 else (True, "")

        with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as err:
            self.assertEqual(lint.report(results(), 5, lambda: now[0]), 1)
        self.assertEqual(out.getvalue(), "finding\n")
        self.assertEqual(err.getvalue().splitlines(), ["clang-tidy: checked 2 of 5 translation units, 0 with findings",
                                                       "clang-tidy: checked 4 of 5 translation units, 1 with findings"])


class Coverage(unittest.TestCase):
    def test_only_test_code_is_left_out(self):
        for name in ("storage/store_test.cc", "protocol/codec_bench.cc", "broker/testing/a.h", "storage/mutants/a.cc", "tools/dev/bench/a.cc",
                     "tools/bench/storage/load.cc"):
            self.assertTrue(coverage.FOR_TESTS.search(name), name)
        for name in ("storage/store.cc", "tools/bench/report/comparison_text.cc"):
            self.assertFalse(coverage.FOR_TESTS.search(name), name)


class Links(PlantedTree):
    def test_a_dead_link_is_found_and_a_live_one_is_not(self):
        self.assertEqual(len(self.rules(links.check, "docs/a.md", "[b](b.md) [a](a.md) [web](https://kafka.apache.org)\n")), 1)

    def test_a_link_must_name_a_heading_that_exists(self):
        page = "## 2. Kafka's `keys`\n```sh\n# comment\n```\n[a](#2-kafkas-keys) [b](a.md#2-kafkas-keys) [c](#comment) [d](a.md#gone)\n"
        self.assertEqual(self.rules(links.check, "docs/a.md", page), ["a.md has no heading #comment", "a.md has no heading #gone"])

    def test_a_link_to_a_function_must_lead_to_its_definition(self):
        source = "class Log {};\nclass Tail;\n// Log::read() {\nvoid flush();\nint Log::append(int a,\n    int b) {\n  if (sync()) {\n  }\n}\n"
        pathlib.Path(self.folder.name, "log.cc").write_text(source)
        page = " ".join(f"[`{name}`](log.cc)" for name in ("Log", "Log::append", "Tail", "Log::read", "flush", "sync", "append", "Log::app"))
        self.assertEqual([rule.split()[-1] for rule in self.rules(links.check, "a.md", page + "\n")],
                         ["Tail", "Log::read", "flush", "sync", "append", "Log::app"])

    def test_an_index_must_link_to_every_page_of_its_folder(self):
        docs = pathlib.Path(self.folder.name, "docs")
        docs.mkdir()
        for name, text in (("README.md", "[a](a.md)\n"), ("a.md", "A\n"), ("b.md", "B\n")):
            (docs / name).write_text(text)
        self.assertEqual([str(finding.path) for finding in links.check(self.folder.name)[0]], ["docs/b.md"])


class Pages(PlantedTree):
    SENTENCE = "Start your application, which the console stands in for here."

    def test_repeated_text_is_found(self):
        text = self.SENTENCE
        for name, page in (("a paragraph", f"{text}\n\n{text}\n"),
                           ("around a code block", f"{text}\n\n```sh\nls\n```\n\n{text}\n"),
                           ("under another heading", f"{text}\n\n## More\n\n{text}\n"),
                           ("wrapped differently", f"{text}\n\n" + text.replace(", ", ",\n")),
                           ("a line of a paragraph", f"{text}\nMore.\n{text}\n"),
                           ("a list item", f"1. {text}\n2. {text}\n"),
                           ("a table row", "| a | b |\n| --- | --- |\n| 1 | 2 |\n| 1 | 2 |\n"),
                           ("a short paragraph, twice in a row", "Run it:\n\nRun it:\n"),
                           ("a code block, twice in a row", "```sh\nls\n```\n\n```sh\nls\n```\n")):
            with self.subTest(name):
                found = self.rules(pages.check, "docs/a.md", page)
                self.assertEqual([rule.rstrip("0123456789") for rule in found], ["this repeats line "])

    def test_an_empty_or_open_code_block_is_found(self):
        for page in ("```sh\n```\n", "```\n \n\n```\n", "1. Run:\n\n   ```sh\n   ```\n", "Run:\n~~~\n~~~\n"):
            with self.subTest(page):
                self.assertEqual(self.rules(pages.check, "docs/a.md", page), ["the code block is empty"])
        self.assertEqual(self.rules(pages.check, "docs/a.md", "```sh\nls\n\nText.\n"), ["the code block is never closed"])

    def test_only_generated_sections_may_repeat_a_paragraph(self):
        generated = f"<!-- Generated by a: begin -->\n\n{self.SENTENCE}\n\n<!-- Generated by a: end -->\n\n"
        self.assertEqual(self.rules(pages.check, "docs/a.md", generated * 2), [])
        self.assertEqual(self.rules(pages.check, "docs/a.md", generated + f"{self.SENTENCE}\n\n" * 2), ["this repeats line 7"])

    def test_a_quoted_figure_must_be_in_the_section_that_it_links_to(self):
        pathlib.Path(self.folder.name, "performance.md").write_text("## Small writes\n\n| p99 | 13.4 | 5,007 |\n\n## Reads\n\n72\n")
        page = "[13.4 ms at p99, or 5,007](performance.md#small-writes), [3.4 ms and 72 ms](performance.md#small-writes)\n"
        self.assertEqual([rule.split()[-1] for rule in self.rules(pages.check, "README.md", page)], ["3.4", "72"])

    def test_short_captions_table_heads_and_code_may_recur(self):
        part = f"It prints:\n\n```text\n{self.SENTENCE}\n\n{self.SENTENCE}\n```\n\n| the key of the configuration | what it means |\n| --- | --- |\n"
        self.assertEqual(self.rules(pages.check, "docs/a.md", f"{part}| a | 1 |\n\n{part}| b | 2 |\n"), [])


class TestNames(unittest.TestCase):
    def test_a_printed_value_is_found_and_a_name_is_not(self):
        listing = ("add_test([=[a.b_c/D.e/0-1]=]  /x/a [==[--gtest_filter=b_c/D.e]==])\nset_tests_properties([=[a.b_c/D.e/0-1]=] X)\n"
                   "add_test([==[a.B/0  # GetParam() = 64-byte object <99-E5>]==]  /x/a [==[--gtest_filter=B/0]==])\n")
        self.assertEqual(test_names.names(listing), ["a.b_c/D.e/0-1", "a.B/0  # GetParam() = 64-byte object <99-E5>"])
        self.assertEqual(test_names.unclean(test_names.names(listing)), ["a.B/0  # GetParam() = 64-byte object <99-E5>"])


if __name__ == "__main__":
    unittest.main()
