"""The result of a run as text, JSON, JUnit XML and a page, and several results side by side. A broker's strings are escaped in all of them."""

import json
import pathlib

from braid_compat.reports.data import as_json, as_junit
from braid_compat.reports.run_page import as_html
from braid_compat.reports.text import as_text, finding_lines
from braid_compat.results import Run

__all__ = ["as_html", "as_json", "as_junit", "as_text", "finding_lines", "write"]


def write(run: Run, folder: pathlib.Path) -> None:
    (folder / "results.json").write_text(json.dumps(as_json(run), indent=1) + "\n", encoding="utf-8")
    (folder / "junit.xml").write_bytes(as_junit(run))
    (folder / "report.html").write_text(as_html(run), encoding="utf-8")
