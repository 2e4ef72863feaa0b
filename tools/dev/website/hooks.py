"""MkDocs calls these functions. They take the navigation from the folders' indexes, render the pages as a code host does, and write the search index.

MkDocs's own renderer does not follow CommonMark: it breaks code blocks in lists, and those with more than a language after the fence.
"""

import dataclasses
import html
import itertools
import json
import math
import os
import pathlib
import posixpath
import re
import urllib.parse
from collections.abc import Iterator
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.token import Token
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

MARKDOWN = MarkdownIt("commonmark").enable(["table", "strikethrough"])
SOURCES = pathlib.Path(os.environ["BRAID_SITE_SOURCES"])
LISTED_PAGE = re.compile(r"\]\(((?:\w+/README|\w+)\.md)\)")  # a page of the same folder, or the index of a subfolder
# The style of a table's cell, by the most characters that it has. On a phone, the rows of a table with prose become blocks.
CELL_STYLES = {"short": 20, "phrase": 80, "prose": math.inf}


@dataclasses.dataclass
class Entry:
    """What a search can find: a section, or a table's row that begins with a name, such as a configuration key."""

    url: str
    page: str
    title: str
    text: str = ""


ENTRIES: list[Entry] = []


def listed_pages(pages: pathlib.Path, folder: str) -> list[Any]:
    """The folder's index, and the pages in the order in which it links to them."""
    index = f"{folder}/README.md"
    names = dict.fromkeys(LISTED_PAGE.findall((pages / index).read_text(encoding="utf-8")))
    paths = [f"{folder}/{name}" for name in names if (pages / folder / name).is_file()]
    return [index, *({path: listed_pages(pages, posixpath.dirname(path))} if path.endswith("/README.md") else path for path in paths)]


def on_config(config: MkDocsConfig) -> None:
    config["nav"] = ["README.md", *listed_pages(pathlib.Path(config["docs_dir"]), "docs")[1:], "CONTRIBUTING.md"]
    config["theme"].static_templates.discard("sitemap.xml")  # the site has no fixed address


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Leaves nothing for MkDocs to render."""
    page.meta["source"] = markdown
    return ""


def text_of(token: Token) -> str:
    if token.type == "fence":
        return token.content
    return "".join(" " if each.type == "softbreak" else each.content for each in token.children or () if each.type != "html_inline")


def rewrite_links(inline: Token, page: Page, files: Files) -> None:
    """The site does not contain the source code, so a link to it becomes text, as in the packaged Markdown. A broken link stays, and fails the build."""
    children = inline.children or []
    for index, token in enumerate(children):
        url = urllib.parse.urlsplit(str(token.attrs.get("href", "")))
        if url.scheme or url.netloc or not url.path or url.path.startswith("/"):
            continue
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page.file.src_uri), urllib.parse.unquote(url.path)))
        if file := next(filter(None, map(files.get_file_from_path, (path, f"{path}/README.md", f"{path}.txt"))), None):
            token.attrs["href"] = url._replace(path=file.url_relative_to(page.file)).geturl()
        elif not path.startswith("..") and (SOURCES / path).exists():
            label = list(itertools.takewhile(lambda each: each.type != "link_close", children[index + 1:]))
            end, place = children[index + 1 + len(label)], f"<code>{html.escape(path)}</code> in the source tree"
            if "".join(each.content for each in label) in path:
                for each in label:
                    each.type, each.content = "text", ""
            else:
                place = f" ({place})"
            token.type, token.content, end.type, end.content = "text", "", "html_inline", place


def unused_anchor(name: str, used: set[str]) -> str:
    anchor = next(each for each in itertools.chain([name], (f"{name}-{number}" for number in itertools.count(1))) if each not in used)
    used.add(anchor)
    return anchor


def add_anchors(tokens: list[Token], page: Page) -> Iterator[Entry]:
    """Headings get the anchors that GitHub derives. Those of rows have a colon, so they cannot collide with them."""
    used: set[str] = set()
    section = entry = Entry(page.url, "", "")
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            title = text_of(tokens[index + 1])
            token.attrs["id"] = anchor = unused_anchor(re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-"), used)
            page.meta.setdefault("heading", title)
            if token.tag == "h2":
                page.meta.setdefault("sections", []).append((anchor, title))
            yield (section := (entry := Entry(page.url if token.tag == "h1" else f"{page.url}#{anchor}", page.meta["heading"], title)))
        elif token.type == "tr_open" and tokens[index + 1].type == "td_open" and re.fullmatch(r"`[\w.{}=,-]+`", tokens[index + 2].content):
            name = text_of(tokens[index + 2])
            token.attrs["id"] = anchor = unused_anchor(f"row:{name}", used)
            yield (entry := Entry(f"{page.url}#{anchor}", section.page, name))
        elif token.type == "tr_close":
            entry = section
        elif token.type in ("inline", "fence") and (text := text_of(token)) not in ("", entry.title):
            entry.text += " ".join(text.split()) + (" · " if tokens[index - 1].tag in ("td", "th") else " ")


def describe_cells(tokens: list[Token]) -> None:
    columns: list[str] = []
    position = 0
    for token, following in itertools.pairwise(tokens):
        if token.type == "table_open":
            columns, position = [], 0
        elif token.type == "th_open":
            columns.append(text_of(following))
        elif token.type == "td_open":
            style = next(name for name, characters_max in CELL_STYLES.items() if len(text_of(following)) <= characters_max)
            token.attrs |= {"class": style, "data-column": columns[position % len(columns)]}
            position += 1


def on_page_content(_html: str, page: Page, files: Files, **_: object) -> str:
    tokens = MARKDOWN.parse(page.meta["source"])
    ENTRIES.extend(add_anchors(tokens, page))
    describe_cells(tokens)
    for token in tokens:
        rewrite_links(token, page, files)
    rendered: str = MARKDOWN.renderer.render(tokens, MARKDOWN.options, {})
    # A long key, metric or list may wrap after its separators.
    rendered = re.sub(r"(?<=<code>)[\w.,:/-]{21,}(?=</code>)", lambda name: re.sub(r"(?<=\w[._,/])", "<wbr>", name[0]), rendered)
    rendered = rendered.replace(",...,", ",...,<wbr>")  # the range of a key's values
    return rendered.replace("<table>", '<div class="table" tabindex="0"><table>').replace("</table>", "</table></div>")


def on_post_build(config: MkDocsConfig) -> None:
    """The index is a script, because a page can load nothing else from a file: URL."""
    entries = json.dumps([dataclasses.asdict(entry) for entry in ENTRIES], ensure_ascii=False, separators=(",", ":"))
    pathlib.Path(config["site_dir"], "search_index.js").write_text(f"globalThis.searchIndex = {entries};\n", encoding="utf-8")
