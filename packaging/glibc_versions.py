"""Reads and removes the versions of glibc or libstdc++ that a 64-bit little-endian ELF file requires."""

import pathlib
import re
import struct
import subprocess

Version = tuple[int, ...]

# The fields of Elf64_Verneed and Elf64_Vernaux that link a library's list of required versions.
COUNT_AT, FIRST_AT, NEXT_AT = 2, 8, 12
ENTRY = re.compile(r"(?m)^ +(?:0x)?([0-9a-f]+): +(?:Version: \d+ +File: \S+|Name: (\S+))")


def readelf(option: str, file: pathlib.Path) -> str:
    return subprocess.run(["env", "LC_ALL=C", "readelf", "--wide", option, file], check=True, stdout=subprocess.PIPE, text=True).stdout


def imported_symbols(file: pathlib.Path, family: str = "GLIBC") -> dict[str, Version]:
    """The symbols that the file takes from glibc, or with "GLIBCXX" or "CXXABI" from libstdc++, each with the version that introduced it."""
    return {name: tuple(map(int, version.split("."))) for name, version in re.findall(rf" UND (\w+)@{family}_([\d.]+)", readelf("--dyn-syms", file))}


def remove_versions(file: pathlib.Path, symbols: dict[str, Version], family: str) -> None:
    """Makes the file accept any version of these symbols, which must be all that it imports of their versions."""
    for name in symbols:
        subprocess.run(["patchelf", "--clear-symbol-version", name, file], check=True)
    for version in set(symbols.values()):
        remove_requirement(file, f"{family}_{'.'.join(map(str, version))}")


def remove_requirement(file: pathlib.Path, version: str) -> None:
    """Unlinks a version from the list that the loader checks, which patchelf cannot do. No symbol may still refer to it."""
    section = readelf("--version-info", file).partition("Version needs section")[2]
    base = int(re.findall(r"Offset: (0x\w+)", section)[0], 16)
    content = bytearray(file.read_bytes())
    library = previous = 0
    for offset, name in ENTRY.findall(section):
        entry = base + int(offset, 16)
        if not name:
            library = entry
        elif name == version:
            (count,), (distance,) = struct.unpack_from("<H", content, library + COUNT_AT), struct.unpack_from("<I", content, entry + NEXT_AT)
            if count == 1:
                raise ValueError(f"{name} is the only version that {file} requires of its library")
            struct.pack_into("<H", content, library + COUNT_AT, count - 1)
            struct.pack_into("<I", content, previous + (FIRST_AT if previous == library else NEXT_AT), entry + distance - previous if distance else 0)
            continue
        previous = entry
    file.write_bytes(content)
