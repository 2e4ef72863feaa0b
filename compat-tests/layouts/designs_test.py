"""`braid serve --layout` and storage.layout: the three layouts by name, and what contradicts them."""

import pathlib
import re
import tempfile
import unittest
import urllib.request

from harness.broker import Broker, config_file, run, start_in_vain

KEYS = ("storage.layout", "commitlog.relocate")


def printed(*arguments, environment=None):
    done = run("serve", "--print-config", *arguments, environment=environment or {})
    assert done.returncode == 0, done.stderr
    return tuple(re.search(rf"(?m)^{key}\t([\w-]+)", done.stdout)[1] for key in KEYS)


class Designs(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def broker(self, design, directory="data"):
        return Broker({"log.dirs": self.root / directory, "storage.layout": None}, arguments=("--layout", design) if design else ())

    def refusal(self, design, directory="data"):
        done = run("serve", "--layout", design, "--port", "0", "--override", "http.listener=", "--override", f"log.dirs={self.root / directory}")
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def test_each_name_selects_its_settings(self):
        for name, settings in (("shared-log", ("commitlog", "space")), ("hybrid", ("commitlog", "auto")),
                               ("log-per-partition", ("partition", "auto")), ("partition", ("partition", "auto"))):
            self.assertEqual(printed("--layout", name), settings, name)
        self.assertEqual(printed(), printed("--layout", "hybrid"))

    def test_the_log_names_the_design_without_a_warning(self):
        for name in ("shared-log", "log-per-partition", "hybrid", None):
            with self.broker(name, str(name)) as broker:
                self.assertIn(f" design={name or 'hybrid'} ", broker.log())
                self.assertNotIn("has no effect", broker.log())

    def test_an_unknown_or_ambiguous_name_lists_the_choices(self):
        for name, message in (("commitlog", "choose shared-log or hybrid"), ("kafka", "choose shared-log, log-per-partition or hybrid"),
                              ("", "unknown layout")):
            done = start_in_vain("--port", "0", "--layout", name)
            self.assertEqual(done.returncode, 2, name)
            self.assertIn(message, done.stderr)

    def test_a_contradicting_setting_is_refused_with_its_source(self):
        with config_file("storage.layout=partition\n") as file:
            for arguments, environment, source in (((file.name,), {}, f"storage.layout=partition ({file.name}:1)"),
                                                   ((), {"KAFKA_COMMITLOG_RELOCATE": "auto"}, "commitlog.relocate=auto (KAFKA_COMMITLOG_RELOCATE)"),
                                                   (("--override", "commitlog.relocate=auto"), {}, "commitlog.relocate=auto (--override)")):
                done = run("serve", "--check-config", "--layout", "shared-log", *arguments, environment=environment)
                self.assertEqual(done.returncode, 2, source)
                self.assertIn(f"{source}: --layout shared-log needs ", done.stderr)

    def test_an_agreeing_setting_or_a_default_is_accepted(self):
        others = ("--override", "commitlog.relocate=space", "--default", "storage.layout=partition")
        self.assertEqual(printed("--layout", "shared-log", *others), ("commitlog", "space"))

    def test_a_stored_dynamic_setting_of_another_design_is_refused(self):
        with self.broker("hybrid") as broker:
            self.assertEqual(run("config", "set", "--cluster", "commitlog.relocate=space", "-b", f"127.0.0.1:{broker.port}").returncode, 0)
        self.assertRegex(self.refusal("hybrid"), r"commitlog.relocate=space.*--layout hybrid needs auto.*braid config delete")
        for name in ("shared-log", None):
            with self.broker(name) as broker:
                self.assertIn(" design=shared-log ", broker.log())
        with Broker({"log.dirs": self.root / "data", "storage.layout": "hybrid"}) as broker:
            self.assertRegex(broker.log(), "commitlog.relocate overrides storage.layout.* in_effect=shared-log")

    def test_a_directory_of_another_design_is_refused_until_it_is_converted(self):
        with self.broker("log-per-partition"):
            pass
        for name in ("shared-log", "hybrid"):
            self.assertIn("start it with --layout log-per-partition", self.refusal(name))
        converted = run("convert", "--from", self.root / "data", "--to", self.root / "new", "--layout", "shared-log")
        self.assertIn("and --layout shared-log.", converted.stdout)
        self.assertIn("start it with --layout hybrid or --layout shared-log", self.refusal("log-per-partition", "new"))
        for name in ("shared-log", "hybrid"):
            with self.broker(name, "new") as broker:
                self.assertIn(f" design={name} ", broker.log())

    def test_the_key_takes_each_name_from_each_source(self):
        for name, relocate in (("hybrid", "auto"), ("shared-log", "space"), ("log-per-partition", "auto"), ("commitlog", "auto"), ("partition", "auto")):
            with config_file(f"storage.layout={name}\n") as file:
                self.assertEqual(printed(file.name), (name, relocate))
            self.assertEqual(printed(environment={"KAFKA_STORAGE_LAYOUT": name}), (name, relocate))
        self.assertEqual(printed("--layout", "shared-log", "--override", "storage.layout=shared-log"), ("shared-log", "space"))

    def test_a_name_in_the_key_opens_the_directory_of_the_older_value(self):
        for name, older in (("hybrid", "commitlog"), ("shared-log", "commitlog"), ("log-per-partition", "partition")):
            with Broker({"log.dirs": self.root / name, "storage.layout": older}):
                pass
            with Broker({"log.dirs": self.root / name, "storage.layout": name, "http.listener": "127.0.0.1:0"}) as broker:
                self.assertIn(f" design={name} storage.layout={name} ", broker.log())
                self.assertNotRegex(broker.log(), "has no effect|overrides storage.layout")
                with urllib.request.urlopen(re.search(r"monitoring at (http://[\d.:]+)", broker.log())[1] + "/metrics") as metrics:
                    self.assertIn(f'{{layout="{older}"}}', metrics.read().decode())

    def test_a_name_in_the_key_is_refused_beside_a_contradiction_but_not_beside_a_default(self):
        for arguments, message in ((("--override", "commitlog.relocate=space"), "it contradicts commitlog.relocate=space (--override)"),
                                   (("--layout", "shared-log"), "it contradicts commitlog.relocate=space (--layout)"),
                                   (("--layout", "log-per-partition"), "--layout log-per-partition needs log-per-partition")):
            done = run("serve", "--check-config", *arguments, environment={"KAFKA_STORAGE_LAYOUT": "hybrid"})
            self.assertEqual(done.returncode, 2, message)
            self.assertIn(f"storage.layout=hybrid (KAFKA_STORAGE_LAYOUT): {message}", done.stderr)
        self.assertEqual(printed("--override", "storage.layout=hybrid", "--default", "commitlog.relocate=space"), ("hybrid", "auto"))
        for option, name in (("--default", "hybrid"), ("--override", "commitlog")):
            self.assertEqual(printed(option, f"storage.layout={name}", "--override", "commitlog.relocate=space"), ("commitlog", "space"))

    def test_the_shell_completes_the_names(self):
        self.assertEqual(run("--complete", "serve", "--layout", "").stdout.split(), ["hybrid", "log-per-partition", "shared-log"])


if __name__ == "__main__":
    unittest.main()
