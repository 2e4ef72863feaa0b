"""The suite installs alone with pip, and runs without Braid's program and without the source tree."""

import pathlib
import shutil
import subprocess
import sys
import unittest

import braid_compat
from command_case import CODECS, SHORT, CommandCase, only
from harness import broker as braid
from harness import fetched

PACKAGE = pathlib.Path(braid_compat.__file__).resolve().parent


def files_in(folder):
    return {path.relative_to(folder) for path in folder.rglob("*") if path.is_file() and "__pycache__" not in path.parts}


class Pip(CommandCase):
    def test_the_installed_package_tests_a_broker(self):
        source, programs = self.out / "source", self.out / "environment/bin"
        shutil.copytree(PACKAGE, source / PACKAGE.name, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copy(PACKAGE.with_name("pyproject.toml"), source)
        try:
            fetched.run([sys.executable, "-m", "venv", programs.parent])
            fetched.run([programs / "pip", "download", "--quiet", "--dest", self.out / "wheels", "flit_core"])
            fetched.run([sys.executable, "-m", "venv", self.out / "tools"])
            fetched.run([self.out / "tools/bin/pip", "install", "--quiet", "twine"])
        except fetched.NotRun as reason:
            self.skipTest(str(reason))
        pip = [programs / "python", "-I", "-m", "pip"]
        fetched.build([*pip, "wheel", "--quiet", "--no-index", "--find-links", self.out / "wheels", "--wheel-dir", self.out / "built", source])
        wheel, = (self.out / "built").iterdir()
        fetched.build([self.out / "tools/bin/twine", "check", "--strict", wheel])
        fetched.build([*pip, "install", "--quiet", "--no-index", wheel])
        information, = programs.parent.glob(f"lib/*/site-packages/{PACKAGE.name}-*.dist-info")
        self.assertIn("\nLicense-Expression: Apache-2.0\n", (information / "METADATA").read_text())
        self.assertEqual([each.read_text() for each in information.rglob("LICENSE")], [(PACKAGE.parents[1] / "LICENSE").read_text()])
        installed, = programs.parent.glob(f"lib/*/site-packages/{PACKAGE.name}")
        self.assertEqual(files_in(installed), files_in(source / PACKAGE.name))
        shutil.rmtree(source)
        self.start_behind_proxy()
        done = subprocess.run([programs / "braid-compat", self.server, "--label=Mine", *only(CODECS, SHORT)], cwd=self.out, env={"PATH": str(programs)},
                              capture_output=True, text=True, timeout=5 * braid.PATIENCE_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"^Mine .*\(1 of its \d+ scenarios passed\).* in 1 of the 1 scenarios")
        self.assertIn("braid-compat: the report is", done.stderr)
        self.assertIn("<h1>Mine", (self.out / "braid-compat/report.html").read_text())


if __name__ == "__main__":
    unittest.main()
