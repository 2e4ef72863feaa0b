#!/usr/bin/env python3
"""Builds the manual as a website with navigation and search, which a browser can open from the disk.

It fails on a broken link or anchor, and on anything that a page would load from another host.
"""

import argparse
import html.parser
import json
import os
import pathlib
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TOP_FILES = {"README.md": "README.md", "CONTRIBUTING.md": "CONTRIBUTING.md", "LICENSE": "LICENSE.txt"}  # each with its name among the pages
STYLE_URL = re.compile(r"""(?:url\(\s*["']?|@import\s+["'])([^"')]+)""")


class References(html.parser.HTMLParser):
    """The anchors of a page or style sheet, the links that a reader can follow, and the URLs that a browser loads by itself."""

    def __init__(self, file: pathlib.Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.loaded: list[str] = []
        if file.suffix == ".css":
            self.loaded = STYLE_URL.findall(file.read_text(encoding="utf-8"))
        elif file.suffix in (".html", ".svg"):
            self.feed(file.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in ((name, value) for name, value in attrs if value):
            if name == "id":
                self.anchors.add(value)
            elif name in ("href", "xlink:href", "src", "srcset", "poster", "data"):
                (self.links if tag == "a" else self.loaded).append(value)
            elif name == "style":
                self.loaded += STYLE_URL.findall(value)

    def handle_data(self, data: str) -> None:
        if self.cdata_elem == "style":
            self.loaded += STYLE_URL.findall(data)


def source_name(path: str) -> str:
    return re.sub(r"\.html$", ".md", re.sub(r"(^|/)index\.html$", r"\1README.md", path))


def problems_of(site: pathlib.Path) -> Iterator[str]:
    files = {file.relative_to(site).as_posix(): References(file) for file in sorted(site.rglob("*")) if file.is_file()}
    for path, references in files.items():
        for url in dict.fromkeys([*references.links, *references.loaded]):
            parts = urllib.parse.urlsplit(url)
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), urllib.parse.unquote(parts.path))) if parts.path else path
            if parts.scheme or parts.netloc:
                if url in references.loaded and parts.scheme != "data":
                    yield f"{source_name(path)}: {url} would be loaded from another host"
            elif target not in files:
                yield f"{source_name(path)}: the link to {source_name(target)} leads nowhere"
            elif parts.fragment and urllib.parse.unquote(parts.fragment) not in files[target].anchors:
                yield f"{source_name(path)}: {source_name(target)} has no heading #{parts.fragment}"


def build(root: pathlib.Path, out: pathlib.Path) -> list[str]:
    """Returns the problems. `out` is replaced only if there are none."""
    if out.exists() and (not out.is_dir() or any(out.iterdir())) and not (out / "search_index.js").is_file():
        return [f"{out} exists and is not an earlier build of the site"]
    with tempfile.TemporaryDirectory(prefix="braid-") as folder:
        pages, site = pathlib.Path(folder, "pages"), pathlib.Path(folder, "site")
        shutil.copytree(root / "docs", pages / "docs")
        for name, copy in TOP_FILES.items():
            shutil.copyfile(root / name, pages / copy)
        environment = {**os.environ, "BRAID_SITE_PAGES": str(pages), "BRAID_SITE_SOURCES": str(root.resolve()), "PYTHONDONTWRITEBYTECODE": "1"}
        ended = subprocess.run(["mkdocs", "build", "--config-file", HERE / "mkdocs.yml", "--site-dir", site], env=environment, text=True, check=False,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if problems := [f"MkDocs failed:\n{ended.stdout}"] if ended.returncode else list(problems_of(site)):
            return problems
        if out.exists():
            shutil.rmtree(out)
        shutil.copytree(site, out)
    return []


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev docs", description=__doc__)
    parser.add_argument("--root", type=pathlib.Path, default=ROOT, help="the folder with README.md and docs (default: this checkout)")
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/docs", help="where to write the site (default: build/docs)")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args()
    try:
        problems = build(options.root, options.out)
    except OSError as error:
        problems = [f"cannot build the site: {error}"]
    start = None if problems else (options.out.resolve() / "index.html").as_uri()
    if options.format == "json":
        print(json.dumps({"url": start, "problems": problems}))
    else:
        print(start or "\n".join(problems), file=sys.stderr if problems else sys.stdout)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
