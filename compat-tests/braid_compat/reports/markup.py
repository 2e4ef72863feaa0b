"""The parts of a page that needs no other file. Parameters that are called `text` or `rows` are escaped, and `parts` are HTML."""

from __future__ import annotations

import html
import pathlib
from collections.abc import Iterable, Sequence
from typing import Any

from braid_compat.reports.wording import printable
from braid_compat.results import DIFFERS, FAILS, NOT_RUN, PARTLY_RUN, PASSES, SAME, SWITCHED_OFF, UNSEEN, UNSUPPORTED

STYLESHEET = pathlib.Path(__file__).with_name("report.css")
VERDICT_STYLES = {PASSES: "good", SAME: "good", FAILS: "bad", DIFFERS: "mixed", PARTLY_RUN: "mixed", UNSUPPORTED: "muted", NOT_RUN: "muted",
                  UNSEEN: "mixed", SWITCHED_OFF: "muted"}


def element(tag: str, text: object, style: str = "") -> str:
    attribute, escaped = f' class="{style}"' if style else "", html.escape(printable(str(text), keep="\n"))
    return f"<{tag}{attribute}>{escaped}</{tag}>"


def table(rows: Sequence[Sequence[Any]], style: str = "") -> str:
    """The first row is the heading. A cell that is a verdict gets its colour."""
    head, *body = rows
    lines = ("<tr>" + element("th", first) + "".join(element("td", cell, VERDICT_STYLES.get(cell, "")) for cell in others) + "</tr>" for first, *others in body)
    return "\n".join([f'<div class="scroll"><table class="{style}"><thead><tr>{"".join(element("th", cell) for cell in head)}</tr></thead><tbody>', *lines,
                      "</tbody></table></div>"])


def card(*parts: str) -> str:
    return "\n".join(['<div class="card">', *parts, "</div>"])


def folded(text: str, parts: Iterable[str], style: str = "card", is_open: bool = False) -> str:
    return "\n".join([f'<details class="{style}"{" open" * is_open}>', element("summary", text), *parts, "</details>"])


def page(text: str, parts: Iterable[str]) -> str:
    return "\n".join([
        '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<meta name="viewport" content="width=device-width, initial-scale=1">',
        """<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">""", element("title", text),
        f"<style>\n{STYLESHEET.read_text(encoding='utf-8')}</style>\n</head>\n<body>\n<main>", *parts, "</main>\n</body>\n</html>\n"])
