"""The hosted workflows, as far as they can be checked without the service: by actionlint, and by running the steps that need no registry."""

import os
import pathlib
import re
import subprocess
import tempfile
import textwrap
import unittest

from harness import fetched
from harness.broker import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORKFLOWS = sorted((ROOT / ".github/workflows").glob("*.yml"))
SETTINGS = {"REGISTRY": "registry.example", "IMAGE": "registry.example/team/braid"}


def run_step(name, folder, **variables):
    """Runs the script of the release workflow's step with this name."""
    script, = re.findall(rf"- name: {name}\n(?: {{8}}.*\n)*? {{8}}run: \|\n((?: {{10}}.*\n)+)", (ROOT / ".github/workflows/release.yml").read_text())
    return subprocess.run(["bash", "-e", "-c", textwrap.dedent(script)], cwd=folder, env={**os.environ, **variables}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)


class Workflows(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))

    def test_actionlint_and_shellcheck_find_nothing(self):
        try:
            actionlint, shellcheck = (fetched.conda_prefix(f"{name}={version}") / "bin" / name
                                      for name, version in (("actionlint", "1.7.12"), ("shellcheck", "0.11.0")))
        except fetched.NotRun as reason:
            self.skipTest(str(reason))
        self.assertTrue(WORKFLOWS)
        ended = subprocess.run([actionlint, "-shellcheck", shellcheck, *WORKFLOWS], cwd=ROOT, capture_output=True, text=True, check=False)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)

    def test_they_call_only_commands_that_dev_has(self):
        called = {command for workflow in WORKFLOWS for command in re.findall(r"\./dev (\w+)", workflow.read_text())}
        offered = set(re.findall(r"(?m)^  (\w+) ", subprocess.run([ROOT / "dev", "help"], stdout=subprocess.PIPE, text=True, check=True).stdout))
        self.assertLessEqual({"test", "package"}, called)
        self.assertLessEqual(called, offered)

    def test_a_release_needs_the_tag_of_the_programs_version_and_a_registry(self):
        version, outputs = run("--version").stdout.split()[1], self.work / "outputs"
        for tag, settings, error in (("v0.0.1", SETTINGS, f"has the version {version}"),
                                     (f"v{version}", {"REGISTRY": "", "IMAGE": "/team/braid"}, "IMAGE_REGISTRY"),
                                     (f"v{version}", {**SETTINGS, "IMAGE": "registry.example/"}, "IMAGE_NAME"),
                                     (f"v{version}", SETTINGS, "")):
            with self.subTest(tag=tag, settings=settings):
                ended = run_step("Check the tag and the settings", ROOT, GITHUB_REF_NAME=tag, GITHUB_OUTPUT=str(outputs), **settings)
                self.assertEqual(ended.returncode, 1 if error else 0, ended.stdout)
                self.assertIn(error, ended.stdout)
        self.assertEqual(outputs.read_text(), f"version={version}\n")

    def test_the_etcd_image_is_published_under_its_minor_version(self):
        minor, = re.findall(r"ETCD_MINOR: '(.*)'", (ROOT / ".github/workflows/release.yml").read_text())
        self.assertIn(f"RUN build-etcd {minor}.", (ROOT / "packaging/etcd.Dockerfile").read_text())

    def test_a_tree_without_history_takes_its_commit_from_the_environment(self):
        for given, revision in (("0123456789ab", "0123456789ab"), ("", "unknown"), ('a"b', "unknown")):
            ended = subprocess.run(["cmake", "-P", ROOT / "broker/runtime/revision.cmake"], cwd=self.work, env={**os.environ, "BRAID_REVISION": given},
                                   stdout=subprocess.PIPE, text=True, check=True)
            self.assertEqual(ended.stdout, f"{revision}\n")

    def test_a_release_needs_one_version_in_the_program_the_suite_and_the_chart(self):
        files = ["compat-tests/braid_compat/__init__.py", "packaging/kubernetes/chart/Chart.yaml"]
        version = subprocess.run([ROOT / "dev", "version"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
        for outdated in files:
            subprocess.run(["cp", "--parents", "dev", "CMakeLists.txt", *files, self.work], cwd=ROOT, check=True)
            (self.work / outdated).write_text((ROOT / outdated).read_text().replace(version, "0.0.1"))
            ended = run_step("Check the tag and the settings", self.work, GITHUB_REF_NAME=f"v{version}", **SETTINGS)
            self.assertEqual((ended.returncode, ended.stdout), (1, f"::error::{outdated} does not have the version {version}.\n"))

    def test_each_registry_gets_its_files_only_if_it_is_configured(self):
        for name in ("braid_kafka-1-py3-none-manylinux_2_34_aarch64.whl", "braid_compat-1-py3-none-any.whl"):
            (self.work / name).touch()
        for name in ("pipx", "npm", "helm"):
            (self.work / name).write_text(f'#!/bin/sh\necho {name} "$@"\n')
            (self.work / name).chmod(0o755)
        common = {**SETTINGS, "PATH": f"{self.work}:{os.defpath}", "VERSION": "1", "REGISTRY_USER": "user", "REGISTRY_TOKEN": "token"}
        for step, variable, command in (("Publish the wheels", "TWINE_PASSWORD", r"twine upload .* \./braid_compat-1-\S+ \./braid_kafka-1-"),
                                        ("Publish the npm package", "NPM_PUBLISH", r"npm publish \./braid-kafka-1\.tgz"),
                                        ("Publish the chart", "CHART_PATH", r"helm push braid-1\.tgz oci://registry\.example/given")):
            for value, expected in (("", r"\A::notice::.*is not set\.\n\Z"), ("given", command)):
                ended = run_step(step, self.work, **common, **{variable: value})
                self.assertEqual(ended.returncode, 0, ended.stdout)
                self.assertRegex(ended.stdout, expected)

    def test_a_release_has_a_wheel_for_every_other_platform(self):
        (self.work / "packaging").symlink_to(ROOT / "packaging")
        (self.work / "build/native").mkdir(parents=True)
        for machine in ("x86_64", "aarch64"):
            (self.work / f"build/native/braid-1.2.3-linux-{machine}.tar.gz").touch()
        ended = run_step("Pack the wheel for platforms without a broker", self.work)
        self.assertEqual((ended.returncode, ended.stdout), (0, "build/portable/braid_kafka-1.2.3-py3-none-any.whl\n"))

    def test_only_the_npm_job_gets_an_identity_token_and_it_needs_no_secret(self):
        others, npm = (ROOT / ".github/workflows/release.yml").read_text().split("\n  npm:\n")
        self.assertIn("\n      id-token: write\n", npm)
        self.assertNotIn("id-token", others)
        self.assertNotIn("secrets.", npm)

    def test_a_damaged_package_is_not_published(self):
        names = ["braid-1-linux-aarch64.tar.gz", "braid_1_amd64.deb"]
        for name in names:
            (self.work / name).write_text(name)
            (self.work / f"{name}.sha256").write_bytes(subprocess.run(["sha256sum", name], cwd=self.work, stdout=subprocess.PIPE, check=True).stdout)
        self.assertEqual(run_step("Check and combine the checksums", self.work).returncode, 0)
        self.assertCountEqual((self.work / "SHA256SUMS").read_text().split()[1::2], names)
        (self.work / names[1]).write_text("truncated")
        self.assertEqual(run_step("Check and combine the checksums", self.work).returncode, 1)


if __name__ == "__main__":
    unittest.main()
