#!/usr/bin/env python3
"""Runs one linter or type checker on the Python or JavaScript files that exempt.txt does not list. Type checkers skip tests.

usage: linters.py ruff|mypy|eslint|tsc        The exit code is 77 if the tool cannot be installed.
"""

import fcntl
import pathlib
import shutil
import subprocess
import sys

from source_tree import files

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TOOLS = ROOT / "build/tools"
NOT_RUN = 77
# Newer clang-tidy versions than Debian's skip system headers, which saves two thirds of the time.
PYTHON_TOOLS = {"clang-tidy": "23.1.7", "ruff": "0.17.8", "mypy": "2.5.0"}
NODE_TOOLS = ["eslint@10.17.0", "@eslint/js@10.0.1", "globals@17.16.0", "typescript@7.1.2", "@types/node@26.6.13"]
TYPED_IMPORTS = {"mypy": ["pytest==9.2.0", "mkdocs==1.6.1", "markdown-it-py==4.4.0"]}  # libraries whose types a tool reads
NODE_SOURCES = "packaging/"  # the other scripts run in a browser
# The rest of compat-tests is test code.
TOOLING = ("compat-tests/braid_compat/", "compat-tests/partial_failures/", "compat-tests/side_by_side/")
SCENARIOS = "compat-tests/braid_compat/strict/scenarios/"


def exempt_files() -> set[str]:
    return {line for line in (HERE / "exempt.txt").read_text().splitlines() if not line.startswith("#")}


def checked_files(*suffixes: str) -> list[str]:
    return sorted(set(map(str, files(ROOT, *suffixes))) - exempt_files())


def source_files(suffix: str) -> list[str]:
    return [path for path in checked_files(suffix)
            if not path.endswith(f"_test{suffix}") and not path.startswith(SCENARIOS) and (not path.startswith("compat-tests/") or path.startswith(TOOLING))]


def install(folder: pathlib.Path, *commands: list[str]) -> None:
    """Runs the commands unless they have already filled the folder. Exits with NOT_RUN if one fails."""
    stamp = folder / "installed"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # concurrent checks share a tool
        if stamp.exists() and stamp.read_text() == str(commands):
            return
        shutil.rmtree(folder, ignore_errors=True)
        for command in commands:
            if shutil.which(command[0]) is None or subprocess.run(command, check=False).returncode != 0:
                print(f"cannot install {folder.name}: {command[0]} is missing or failed")
                sys.exit(NOT_RUN)
        stamp.write_text(str(commands))


def python_tool(name: str) -> str:
    folder = TOOLS / name
    install(folder, [sys.executable, "-m", "venv", str(folder)],
            [f"{folder}/bin/pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:", f"{name}=={PYTHON_TOOLS[name]}",
             *TYPED_IMPORTS.get(name, [])])
    return f"{folder}/bin/{name}"


def node_tool(name: str) -> str:
    folder = TOOLS / "node"
    install(folder, ["npm", "install", "--prefix", str(folder), "--silent", "--ignore-scripts", "--no-audit", "--no-fund", *NODE_TOOLS])
    return f"{folder}/node_modules/.bin/{name}"


def by_folder(paths: list[str]) -> list[list[str]]:
    """Each folder is a program of its own, and may reuse the names of another."""
    folders: dict[pathlib.PurePath, list[str]] = {}
    for path in paths:
        folders.setdefault(pathlib.PurePath(path).parent, []).append(path)
    return list(folders.values())


def commands_of(name: str) -> list[list[str]]:
    match name:
        case "ruff":
            return [[python_tool(name), "check", "--no-cache", "--config", f"{HERE}/ruff.toml", *checked_files(".py")]]
        case "mypy":
            return [[python_tool(name), "--config-file", f"{HERE}/mypy.ini", *group] for group in by_folder(source_files(".py"))]
        case "eslint":
            return [[node_tool(name), "--config", f"{HERE}/eslint.config.cjs", *checked_files(".js", ".cjs")]]
        case "tsc":
            options = ["--noEmit", "--allowJs", "--checkJs", "--strict", "--skipLibCheck", "--target", "es2022"]
            for_node = ["--module", "nodenext", "--typeRoots", f"{TOOLS}/node/node_modules/@types", "--types", "node"]
            return [[node_tool(name), *options, *(for_node if group[0].startswith(NODE_SOURCES) else []), *group]
                    for group in by_folder(source_files(".js") + source_files(".d.ts"))]
    sys.exit(__doc__)


if __name__ == "__main__":
    statuses = [subprocess.run(command, cwd=ROOT, check=False).returncode for command in commands_of("".join(sys.argv[1:]))]
    sys.exit(int(any(statuses)) if statuses else NOT_RUN)
