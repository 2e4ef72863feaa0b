#!/usr/bin/env python3
"""Each relative link of each Markdown file leads to a file and a heading that exist, each index is complete, and the pages for users stay within their size limit.

usage: links.py PROJECT_ROOT
"""

import pathlib
import re
import sys
from collections.abc import Iterable, Iterator

from source_tree import Finding, files, lines, report

LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)]*))?\)")
CODE_BLOCK = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
HEADING = re.compile(r"^#+ (.*)", re.MULTILINE)
USER_PAGES = ("docs/guides/", "docs/operations/", "docs/reference/")
USER_PAGES_BYTES_MAX = 200_000
GENERATED_PAGES = ("docs/reference/protocol_coverage.md",)
GENERATED_BLOCK = re.compile(r"<!-- [^\n]*: begin.*?: end -->", re.DOTALL)


def anchors(page: pathlib.Path) -> set[str]:
    """The anchors of the headings, as GitHub derives them."""
    headings = HEADING.findall(CODE_BLOCK.sub("", page.read_text(encoding="utf-8")))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def user_page_bytes(root: str, documents: Iterable[pathlib.PurePosixPath]) -> int:
    """The generated parts of the reference do not count."""
    total = 0
    for name in map(str, documents):
        if name.startswith(USER_PAGES) and name not in GENERATED_PAGES:
            text = pathlib.Path(root, name).read_text(encoding="utf-8")
            total += len((GENERATED_BLOCK.sub("", text) if name.startswith("docs/reference/") else text).encode())
    return total


def unlisted_pages(root: str, documents: Iterable[pathlib.PurePosixPath]) -> Iterator[Finding]:
    """The pages of the manual that the index of their folder does not link to."""
    for path in documents:
        index = pathlib.Path(root, path.parent, "README.md")
        if path.parts[0] != "docs" or path.name == index.name or not index.exists():
            continue
        if path.name not in {target for target, _ in LINK.findall(index.read_text(encoding="utf-8"))}:
            yield Finding(path, 1, "the index of its folder does not link to this page")


def check(root):
    documents = files(root, ".md")
    findings = list(unlisted_pages(root, documents))
    for path in documents:
        for number, text in lines(root, path):
            for target, anchor in LINK.findall(text):
                if "://" in target or target.startswith("mailto:"):
                    continue
                file = pathlib.Path(root) / path.parent / (target or path.name)
                if not file.exists():
                    findings.append(Finding(path, number, f"the link to {target} leads nowhere"))
                elif anchor and file.suffix == ".md" and anchor not in anchors(file):
                    findings.append(Finding(path, number, f"{file.name} has no heading #{anchor}"))
    if (total := user_page_bytes(root, documents)) > USER_PAGES_BYTES_MAX:
        findings.append(Finding("docs/README.md", 1, f"the pages for users have {total} bytes, and the limit is {USER_PAGES_BYTES_MAX}; "
                                                     "shorten them, or move details to docs/internals"))
    return findings, len(documents)


if __name__ == "__main__":
    sys.exit(report("links", *check(sys.argv[1])))
