"""Reads tables whose columns are separated by tabs, as editors and spreadsheets save them."""

import codecs
import pathlib
import re

from braid_compat.limits import TABLE_BYTES_MAX

QUOTED = re.compile(r'"((?:[^"]|"")*)"')


def _text(path: pathlib.Path) -> str:
    with path.open("rb") as file:
        data = file.read(TABLE_BYTES_MAX + 1)
    if len(data) > TABLE_BYTES_MAX:
        raise ValueError(f"{path}: the file has more than {TABLE_BYTES_MAX} bytes")
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", errors="replace")
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        return data.decode("cp1252", errors="replace")


def _unquoted(cell: str) -> str:
    found = QUOTED.fullmatch(cell)
    return found[1].replace('""', '"') if found else cell


def numbered_rows(path: pathlib.Path) -> list[tuple[int, list[str]]]:
    """The number and the cells of each line that is neither blank nor a comment. Raises OSError or ValueError."""
    rows = ([_unquoted(cell) for cell in line.split("\t")] for line in re.split(r"\r\n?|\n", _text(path)))
    return [(number, row) for number, row in enumerate(rows, 1) if "".join(row).strip() and not row[0].lstrip().startswith("#")]


def table_rows(path: pathlib.Path) -> list[list[str]]:
    """The rows of one of the package's own tables, which all have a heading."""
    return [row for _, row in numbered_rows(path)[1:]]
