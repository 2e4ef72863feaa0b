#!/usr/bin/env python3
"""Each relative link of each Markdown file leads to a file and a heading that exist, and each index is complete.
A link to a C++ file whose text is a name in backticks must lead to the definition of that function or class.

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
CODE_LINK = re.compile(r"\[`([\w:]+)`\]\(([^)#\s]+\.(?:cc|h))\)")


def defines(source: pathlib.Path, name: str) -> bool:
    """Definitions at namespace scope begin in the first column, unlike calls and comments."""
    function, of_type = rf"^(\w.*[ *&])?{name}\([^;{{]*\{{", rf"^(class|struct) {name}\b[^;]*\{{"
    return re.search(f"{function}|{of_type}", source.read_text(encoding="utf-8"), re.MULTILINE) is not None


def anchors(page: pathlib.Path) -> set[str]:
    """The anchors of the headings, as GitHub derives them."""
    headings = HEADING.findall(CODE_BLOCK.sub("", page.read_text(encoding="utf-8")))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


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
            for name, target in CODE_LINK.findall(text):
                source = pathlib.Path(root) / path.parent / target
                if source.exists() and not defines(source, name):
                    findings.append(Finding(path, number, f"{source.name} does not define {name}"))
            for target, anchor in LINK.findall(text):
                if "://" in target or target.startswith("mailto:"):
                    continue
                file = pathlib.Path(root) / path.parent / (target or path.name)
                if not file.exists():
                    findings.append(Finding(path, number, f"the link to {target} leads nowhere"))
                elif anchor and file.suffix == ".md" and anchor not in anchors(file):
                    findings.append(Finding(path, number, f"{file.name} has no heading #{anchor}"))
    return findings, len(documents)


if __name__ == "__main__":
    sys.exit(report("links", *check(sys.argv[1])))
