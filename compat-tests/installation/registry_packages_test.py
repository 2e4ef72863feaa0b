"""The wheel and the npm package, installed as a user would, with the commands and examples of docs/guides/testing.md.

usage: registry_packages_test.py Wheel|Npm|Managers|CleanRoot

They are made from BRAID_TARBALL, or else from the build of BRAID_PROGRAM. CleanRoot measures time, so it needs an idle machine.
"""

import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

import debian_root
from harness import fetched
from harness.broker import PATIENCE_SECONDS, PROGRAM, SANITIZED, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
GUIDE = (ROOT / "docs/guides/testing.md").read_text()
SECONDS_MAX = 15
PYTHON_CLIENT, NODE_CLIENT = ["pytest==9.2.0", "confluent-kafka==2.16.2"], ["kafkajs@2.2.4"]
PYTHON_TOOLS = ["auditwheel==6.8.2", "pytest-xdist==3.9.0", "mypy==2.5.0"]
NODE_TOOLS = ["jest@30.5.2", "vitest@5.1.2", "typescript@7.1.2"]
MANAGERS = ["@yarnpkg/cli-dist@4.19.0", "yarn-classic@npm:yarn@1.22.22", "pnpm@12.31.0", "bun@1.5.0", "deno@2.9.10"]
QUIET_NPM = {"npm_config_audit": "false", "npm_config_fund": "false", "npm_config_update_notifier": "false"}
ROOT_PACKAGES = ("python=3.14", "nodejs=26")  # from conda-forge
FAILING_TEST = "def test_it(braid_broker):\n    assert not braid_broker.port\n"
MERGED_MARKERS = """
import json, subprocess, pytest
pytestmark = pytest.mark.braid(["far", "both:2"], {"num.partitions": 4, "log.retention.ms": 1000})

def braid(broker, *words):
    return subprocess.check_output(["braid", *words, "-b", broker.bootstrap_servers], text=True)

@pytest.mark.braid(settings={"log.retention.ms": 2000})
class Base:
    pass

@pytest.mark.braid(settings={"log.retention.ms": 3000})
class TestDerived(Base):
    @pytest.mark.braid(topics={"both": 3, "near": 1})
    @pytest.mark.parametrize("near", [1, pytest.param(5, marks=pytest.mark.braid("near:5"))])
    def test_it(self, braid_broker, near):
        topics = json.loads(braid(braid_broker, "topic", "list", "-o", "json"))
        assert {each["topic"]: each["partition_count"] for each in topics} == {"far": 4, "both": 3, "near": near}
        assert braid(braid_broker, "config", "get", "log.retention.ms").strip() == "3000"
"""
# It ends without closing its second broker, which must not keep the runtime alive.
RUNTIME_SCRIPT = """import { Broker, withBroker } from "braid-kafka";
await withBroker({ topics: ["a"], timeoutMs: 600000 }, async (broker) => {
  await broker.kill();
  await broker.start();
  await broker.restart();
  console.log("hits", await (await broker.fault("Produce", { disconnect: true })).hits());
});
await new Broker({ timeoutMs: 600000 }).start();
"""
FAKE_TIMERS = """
test("fake timers do not stop the broker", async () => {
  FRAMEWORK.useFakeTimers();
  await broker.restart();
  FRAMEWORK.useRealTimers();
});
"""
TYPED_PYTHON = "from braid_kafka import Broker\nwith Broker({'a': 1}, {'b': True}) as broker:\n    port: int = broker.bootstrap_servers\n"
TYPED_SCRIPT = """import { Broker, withBroker } from "braid-kafka";
await using broker = new Broker({ topics: ["a"], settings: { b: true } });
const address: string = await broker.start();
const port: string = await withBroker({}, (other) => other.port);
"""


def output(*command, status=0, **options):
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=10 * PATIENCE_SECONDS,
                           check=False, **options)
    assert ended.returncode == status, f"{command} ended with {ended.returncode}:\n{ended.stdout}"
    return ended.stdout


def blocks(heading, language):
    return re.findall(rf"(?s)```{language}\n(.*?)```", GUIDE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0])


def wrap(kind, folder, *tarballs):
    return pathlib.Path(output(sys.executable, "-B", ROOT / "packaging/wrap_tarball.py", kind, folder, *tarballs).strip())


def setUpModule():
    global TARBALL
    if SANITIZED:
        raise unittest.SkipTest("the runtime of a sanitizer is not packaged")
    if given := os.environ.get("BRAID_TARBALL"):
        TARBALL = pathlib.Path(given).resolve()
        return
    folder = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="braid-")))
    output("cpack", "--config", pathlib.Path(PROGRAM).resolve().with_name("CPackConfig.cmake"), "-G", "TGZ", "-B", folder)
    TARBALL, = folder.glob("*.tar.gz")


def fetch(*command, **options):
    try:
        fetched.needs(command[0], command[0])
        fetched.run(command, environment=QUIET_NPM, **options)
    except fetched.NotRun as reason:
        raise unittest.SkipTest(str(reason)) from None


class Wheel(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        cls.wheel, cls.programs = wrap("wheel", cls.folder, TARBALL), cls.folder / "environment/bin"
        fetch(sys.executable, "-m", "venv", cls.programs.parent)
        fetch(cls.programs / "pip", "install", "--no-compile", "--only-binary=:all:", *PYTHON_CLIENT, *PYTHON_TOOLS)
        output(cls.programs / "pip", "install", "--no-index", cls.wheel)

    def run_here(self, *command, status=0):
        return output(*command, status=status, cwd=self.folder, env={"PATH": f"{self.programs}:{os.defpath}"})

    def test_auditwheel_confirms_the_platform_tag(self):
        report = json.loads(self.run_here("auditwheel", "show", "--json", self.wheel))
        self.assertEqual(report["external_libs"], {})
        self.assertEqual(report["overall_tag"], self.wheel.stem.rpartition("-")[2])
        if platform.libc_ver()[1] == "2.36":
            self.assertEqual(report["overall_tag"], f"manylinux_2_34_{platform.machine()}")

    def test_every_symbol_resolves_within_the_wheel_or_glibc(self):
        package, = self.programs.parent.glob("lib/*/site-packages/braid_kafka")
        glibc = {pathlib.Path(path).name for path in output("dpkg-query", "--listfiles", f"libc6:{output('dpkg', '--print-architecture').strip()}").split()}
        for file in ("bin/braid", "lib/braid/libgssapi_krb5.so.2", "lib/braid/ossl-modules/legacy.so"):
            listing = output("ldd", "-r", package / file)
            self.assertNotRegex(listing, "undefined symbol|not found")
            self.assertLessEqual({name for name, path in re.findall(r"(\S+) => (\S+)", listing) if not path.startswith(str(package))}, glibc)

    def test_it_has_a_checksum_and_the_licences(self):
        self.run_here("sha256sum", "--check", f"{self.wheel}.sha256")
        self.assertRegex(self.run_here("pip", "show", "--files", "braid-kafka"), r"(?s)/LICENSE\n.*third-party/libssl")

    def test_braid_is_on_the_path_with_its_compatibility_suite(self):
        self.assertRegex(self.run_here("braid", "--version"), f"^braid {self.wheel.name.split('-')[1]} ")
        self.run_here("braid", "serve", "--no-such-option", status=2)
        self.assertIn("in 1 of the 1 scenarios", self.run_here("braid", "compat", "--only", "members cooperate", "--only", "every codec*"))

    def test_the_examples_of_the_guide_pass_in_parallel(self):
        (self.folder / "test_guide.py").write_text("\n\n".join(block for part in ("Python", "Outages", "Faults", "SASL") for block in blocks(part, "python")))
        self.assertIn(" 5 passed in ", self.run_here("pytest", "-n", "2", "--strict-markers", "-W", "error", "test_guide.py"))

    def test_markers_merge_and_the_closest_wins(self):
        (self.folder / "test_markers.py").write_text(MERGED_MARKERS)
        self.assertIn(" 2 passed in ", self.run_here("pytest", "test_markers.py"))

    def test_other_platforms_get_the_fallback_wheel_which_says_what_is_missing(self):
        wrap("fallback-wheel", self.folder, TARBALL)
        for name in ("macosx_14_0_arm64", "musllinux_1_2_x86_64", "win_amd64", self.wheel.stem.rpartition("-")[2]):
            self.run_here("pip", "install", "--no-index", "--find-links=.", "--only-binary=:all:", f"--platform={name}", f"--target={name}", "braid-kafka")
            self.assertEqual((self.folder / name / "braid_kafka/bin/braid").exists(), name.startswith("manylinux"))
        for words in (("-c", "import braid_kafka; braid_kafka.Broker().start()"), ("-m", "braid_kafka")):
            self.assertRegex(output(sys.executable, *words, status=1, cwd=self.folder / "win_amd64"), "has no broker for .* glibc 2.34")

    def test_the_report_of_a_failed_test_has_the_log(self):
        (self.folder / "test_failing.py").write_text(FAILING_TEST)
        self.assertRegex(self.run_here("pytest", "test_failing.py", status=1), r"(?s)Captured broker log.*clients connect to")

    def test_mypy_reads_its_types(self):
        self.assertRegex(self.run_here("mypy", "--strict", "-c", TYPED_PYTHON, status=1), r"\A<string>:3: error: Incompatible types.*\nFound 1 error")


class Npm(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        cls.package = wrap("npm", cls.folder, TARBALL)
        (cls.folder / "package.json").write_text("{}")
        fetch("npm", "install", "--ignore-scripts", *NODE_CLIENT, *NODE_TOOLS, cwd=cls.folder)
        output("npm", "install", "--offline", cls.package, cwd=cls.folder, env={**os.environ, **QUIET_NPM})

    def run_here(self, *command, status=0):
        return output(*command, status=status, cwd=self.folder, env={"PATH": f"{self.folder}/node_modules/.bin:{os.environ['PATH']}", "NO_COLOR": "1"})

    def example_with(self, first_line):
        example, = blocks("Node.js", "js")
        self.assertIn('from "node:test"', example.partition("\n")[0])
        return f"{first_line}\n" + example.partition("\n")[2]

    def test_braid_is_on_the_path_and_nothing_runs_at_installation(self):
        manifest = json.loads((self.folder / "node_modules/braid-kafka/package.json").read_text())
        self.assertEqual([key for key in manifest if key == "scripts" or key.lower().endswith("dependencies")], [])
        self.assertRegex(self.run_here("braid", "--version"), f"^braid {manifest['version']} ")
        self.run_here("sha256sum", "--check", f"{self.package}.sha256")

    def test_it_installs_on_every_platform_and_says_what_is_missing(self):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (work / "package.json").write_text("{}")
        options = {"cwd": work, "env": {**os.environ, **QUIET_NPM}}
        output("npm", "install", "--offline", "--save-dev", self.package, **options)
        self.assertEqual({"os", "cpu", "libc"} & set(json.loads((work / "package-lock.json").read_text())["packages"]["node_modules/braid-kafka"]), set())
        output("npm", "ci", "--offline", "--os=darwin", "--cpu=arm64", **options)
        output("patchelf", "--set-interpreter", "/no/glibc", work / "node_modules/braid-kafka" / platform.machine() / "bin/braid")
        for words in (("-e", "new (require('braid-kafka').Broker)().start()"), ("node_modules/.bin/braid", "--version")):
            self.assertIn("without glibc, such as Alpine", output("node", *words, status=1, **options))

    def test_the_example_passes_under_node_test(self):
        (self.folder / "node.test.mjs").write_text(*blocks("Node.js", "js"))
        self.assertRegex(self.run_here("node", "--test", "node.test.mjs"), r"pass 1\n")

    def test_the_example_passes_under_jest(self):
        example = re.sub(r'import (.*) from (".*");', r"const \1 = require(\2);", self.example_with(""))
        (self.folder / "jest.test.js").write_text(example + FAKE_TIMERS.replace("FRAMEWORK", "jest"))
        printed = self.run_here("jest", "--detectOpenHandles", f"--testTimeout={PATIENCE_SECONDS * 1000:.0f}", "jest.test.js")
        self.assertIn("2 passed, 2 total", printed)
        self.assertNotIn("open handle", printed)

    def test_the_example_passes_under_vitest(self):
        example = self.example_with('import { afterEach, beforeEach, test, vi } from "vitest";')
        (self.folder / "vitest.test.mjs").write_text(example + FAKE_TIMERS.replace("FRAMEWORK", "vi"))
        self.assertRegex(self.run_here("vitest", "run", f"--testTimeout={PATIENCE_SECONDS * 1000:.0f}", "vitest.test.mjs"), r"Tests +2 passed")

    def test_typescript_reads_its_types(self):
        (self.folder / "typed.mts").write_text(TYPED_SCRIPT)
        printed = self.run_here("tsc", "--noEmit", "--strict", "--module", "nodenext", "--target", "es2022", "--skipLibCheck", "typed.mts", status=2)
        self.assertRegex(printed, r"\Atyped\.mts\(4,\d+\): error TS2322.*\n( .*\n)*\Z")

    def test_the_published_package_has_a_program_for_each_architecture(self):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        other, = {"x86_64", "aarch64"} - {platform.machine()}
        top = TARBALL.name.removesuffix(".tar.gz").replace(platform.machine(), other)
        licences = [f"share/doc/braid/{name}" for name in ("LICENSE", "copyright", "third-party/a")]
        for name in ("bin/braid", "lib/braid/a", "share/braid/braid_compat/a", *licences):
            output("install", "-D", "/dev/null", work / top / name)
        output("tar", "-czf", f"{top}.tar.gz", top, cwd=work)
        with mock.patch.dict(os.environ, GITHUB_SERVER_URL="https://git.example", GITHUB_REPOSITORY="owner/name"):
            published = wrap("npm", work, work / f"{top}.tar.gz", TARBALL)
        output("tar", "-xf", published, cwd=work)
        self.assertEqual(json.loads((work / "package/package.json").read_text())["repository"]["url"], "git+https://git.example/owner/name.git")
        self.assertTrue((work / "package" / other / "bin/braid").exists())
        self.assertRegex(output(work / "package/braid", "--version"), "^braid ")


class Managers(unittest.TestCase):
    """Other package managers and runtimes install the packed file, and run the command and the class. None of them may use the network."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        cls.package, cls.tools = wrap("npm", cls.folder, TARBALL), cls.folder / "tools/node_modules"
        cls.tools.parent.mkdir()
        (cls.tools.parent / "package.json").write_text("{}")
        fetch("npm", "install", "--ignore-scripts", *MANAGERS, cwd=cls.tools.parent)

    def setUp(self):
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (self.project / "package.json").write_text('{"name": "shop", "private": true, "type": "module"}')
        (self.project / "run.mjs").write_text(RUNTIME_SCRIPT)
        (self.project / "tmp").mkdir()
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "TMPDIR": str(self.project / "tmp"), **QUIET_NPM, "DO_NOT_TRACK": "1",
                            "YARN_ENABLE_TELEMETRY": "0", "YARN_ENABLE_NETWORK": "0", "DENO_NO_UPDATE_CHECK": "1"}

    def run_here(self, *command, status=0):
        return output(*command, status=status, cwd=self.project, env=self.environment)

    def native(self, pattern):
        return min(self.tools.glob(pattern), key=lambda path: len(str(path)))  # the variants for musl and for old CPUs have longer names

    def expect_working(self, braid, runtime):
        self.assertRegex(self.run_here(*braid, "--version"), r"(?m)^braid \d")
        self.run_here(*braid, "serve", "--no-such-option", status=2)
        self.assertIn("standard input has closed", self.run_here(*braid, "serve", "--dev", "--supervised"))
        self.assertIn("hits 0", re.sub(r"\x1b\[\d+m", "", self.run_here(*runtime, "run.mjs")))
        eventually(lambda: not list(self.project.glob("tmp/braid-*")), "the brokers' directories to go")

    def test_yarn(self):
        yarn = ("node", self.tools / "@yarnpkg/cli-dist/bin/yarn.js")
        self.run_here(*yarn, "add", "--dev", f"braid-kafka@file:{self.package}")
        self.expect_working((*yarn, "braid"), (*yarn, "node"))

    def test_yarn_classic(self):
        yarn = ("node", self.tools / "yarn-classic/bin/yarn.js", "--offline")
        self.environment["YARN_DISABLE_SELF_UPDATE_CHECK"] = "1"
        self.run_here(*yarn, "add", "--dev", f"file:{self.package}")
        self.expect_working((*yarn, "run", "braid"), ("node",))

    def test_pnpm(self):
        pnpm = self.native("@pnpm/exe.*/pnpm")
        self.run_here(pnpm, "add", "--offline", "--save-dev", self.package)
        self.expect_working((pnpm, "exec", "braid"), ("node",))

    def test_bun(self):
        bun = self.native("@oven/*/bin/bun")
        self.run_here(bun, "add", "--dev", self.package)
        self.expect_working((bun, "run", "braid"), (bun, "--no-install"))

    def test_deno(self):
        deno = (self.native("@deno/*glibc/deno"), "run", "--allow-all", "--cached-only", "--node-modules-dir=manual")
        self.run_here("npm", "install", "--offline", self.package)
        self.expect_working((*deno, "npm:braid-kafka/braid"), deno)


class CleanRoot(unittest.TestCase):
    """Debian 12 with Python and Node.js. The guide's commands run without a network: the client and pytest are downloaded before, but not installed."""

    @classmethod
    def setUpClass(cls):
        if not debian_root.can_mount() or not shutil.which("ip"):
            raise unittest.SkipTest("this test needs root and iproute2")
        try:
            base, micromamba = debian_root.cached_base(), debian_root.micromamba()
        except fetched.NotRun as reason:
            raise unittest.SkipTest(str(reason)) from None

        def fill(root):
            output("cp", "--archive", f"{base}/.", root)
            debian_root.install(root, ["ca-certificates"])
            shutil.copy(micromamba, root / "usr/local/bin")
            (root / "etc/profile.d/languages.sh").write_text("PATH=/opt/languages/bin:$PATH\n")
            create = f"micromamba create --yes --override-channels --channel conda-forge --prefix /opt/languages {' '.join(ROOT_PACKAGES)}"
            output(*debian_root.command(root, f"useradd --create-home tester; {create}"))

        cls.root = debian_root.cached("python-and-node", str(ROOT_PACKAGES), fill)

    def setUp(self):
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=self.root / "var/tmp")))
        self.packages = self.project / "build/packages"
        self.packages.mkdir(parents=True)

    def inside(self, script):
        return output(*debian_root.command(self.root, f"cd /{self.project.relative_to(self.root)}; {script}", "tester", own_network=True))

    def expect_in_time(self, name, preparation, commands, passed):
        output("chroot", self.root, "chown", "--recursive", "tester", f"/{self.project.relative_to(self.root)}")
        self.inside(f"for name in cc c++ gcc g++ clang; do if command -v $name; then exit 1; fi; done; {preparation}")
        begin = time.monotonic()
        printed = self.inside(commands)
        seconds = time.monotonic() - begin
        print(f"{name}: {seconds:.1f} s from the installation to a passing test, at a load average of {os.getloadavg()[0]:.1f}", flush=True)
        self.assertRegex(printed, passed)
        self.assertLess(seconds, SECONDS_MAX)

    def test_pip(self):
        wrap("wheel", self.packages, TARBALL)
        fetch(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--dest", self.project / "downloads", *PYTHON_CLIENT)
        (self.project / "test_orders.py").write_text(*blocks("Python", "python"))
        commands, = blocks("Python", "sh")
        self.expect_in_time("Python", "python3 -m venv venv", f". venv/bin/activate; export PIP_NO_INDEX=1 PIP_FIND_LINKS=downloads\n{commands}", " 1 passed ")

    def test_npm(self):
        wrap("npm", self.packages, TARBALL)
        fetch("npm", "pack", *NODE_CLIENT, cwd=self.project)
        (self.project / "orders.test.mjs").write_text(*blocks("Node.js", "js"))
        commands = blocks("Node.js", "sh")[0].replace(" kafkajs\n", " ./kafkajs-*.tgz\n")
        self.expect_in_time("Node.js", "echo {} >package.json", f"export npm_config_offline=true npm_config_cache=$PWD/cache\n{commands}", r"pass 1\n")


if __name__ == "__main__":
    unittest.main()
