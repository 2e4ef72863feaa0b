"""The commit that published results name."""

import pathlib
import re
import subprocess

from harness import broker

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = ("broker", "protocol", "storage", "tools", ":!tools/dev/runs/*.tsv")  # a run writes its results there


def program_revision(digits: int = 12) -> str:
    """The commit that the program under test reports. A + marks a program of this tree, if its sources have uncommitted changes."""
    found = re.search(r"\(commit ([0-9a-f]+)", broker.run("--version").stdout)
    if not found:
        return "unknown"
    changes = subprocess.run(["git", "status", "--porcelain", *SOURCES], capture_output=True, text=True, cwd=ROOT, check=False).stdout
    return found[1][:digits] + ("+" if changes and pathlib.Path(broker.PROGRAM).resolve().is_relative_to(ROOT) else "")
