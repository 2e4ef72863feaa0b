"""The files that a job's result depends on: the program's sources and the test's own files."""

import ast
import functools
import hashlib
import os
import pathlib
import posixpath
import re
import time
from collections.abc import Iterable, Iterator

from jobs import Job
from tidy.source_tree import files

PROGRAM = ("CMakeLists.txt", "CMakePresets.json", "cmake/", "protocol/", "storage/", "broker/", "tools/", "packaging/")
TEST = re.compile(r"_(test|fuzz)\.\w+$")
TEST_SUPPORT = re.compile(r"/(testing|mutants|fixtures)/|^docs/(internals/formats/|reference/topic_kinds)")  # with the pages that unit tests read
READS_EVERYTHING = ("dev", "tools/dev/tidy", "compat-tests/installation", "tools/dev/runs", "tools/dev/website")
PYTHON_PATH = ("compat-tests", "tools/dev")
PYTHON_ENVIRONMENT = {".python-version", "compat-tests/requirements.txt"}
JOB_COUNTS = ("BRAID_TEST_JOBS", "BRAID_BUILD_JOBS")  # no result depends on these variables
RESULTS_FILE = "tools/dev/runs/results.tsv"  # a run writes it


def imported_modules(tree: ast.AST) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (f"{node.module or ''}.{name}".strip(".") for name in ("", *(each.name for each in node.names)))


def path_literals(tree: ast.AST) -> Iterator[str]:
    """Strings that look like a path, or that follow pathlib's `/`. A glob pattern counts as its folder."""
    operands = {node.right for node in ast.walk(tree) if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Div)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and (node in operands or re.fullmatch(r"[\w*/.-]*\w[/.][\w*/.-]*", node.value)):
            yield node.value.split("/*")[0]


class Inputs:
    """A snapshot of the source tree. Paths are relative to its root."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root, self.taken_ns = root, time.time_ns()
        self.digests = {path: hashlib.sha256((root / path).read_bytes()).hexdigest() for path in map(str, files(root)) if path != RESULTS_FILE}
        self.below: dict[str, set[str]] = {}
        for path in self.digests:
            for name in (path, *map(str, pathlib.PurePath(path).parents[:-1])):
                self.below.setdefault(name, set()).add(path)
        self.support = {path for path in self.digests if TEST_SUPPORT.search(path) and not TEST.search(path) and not path.startswith("compat-tests/")}
        self.program = {path for path in self.digests if path.startswith(PROGRAM) and not TEST.search(path) and not path.endswith(".md")
                        and not path.startswith("tools/dev/")} - self.support
        self.references = functools.cache(self.find_references)

    def without_tests(self, name: str) -> set[str]:
        """A file, or the files below a folder other than tests and their registration."""
        return {path for path in self.below.get(name, ()) if path == name or not (TEST.search(path) or path.endswith(("CMakeLists.txt", "README.md")))}

    def find_references(self, script: str) -> set[str]:
        """The modules that a Python file imports, and the files that it names."""
        try:
            tree = ast.parse((self.root / script).read_bytes())
        except (SyntaxError, FileNotFoundError):
            return set()  # its tests will report that
        parents = [str(each) for each in pathlib.PurePath(script).parents]
        named = {posixpath.normpath(f"{parent}/{literal}") for literal in path_literals(tree) for parent in parents} - set(parents)
        modules = {f"{parent}/{module.replace('.', '/')}.py" for module in imported_modules(tree) for parent in (*parents, *PYTHON_PATH)}
        return {path for name in named | modules | PYTHON_ENVIRONMENT for path in self.without_tests(name)}

    def reachable(self, paths: Iterable[str]) -> set[str]:
        found, left = set(), list(paths)
        while left:
            if (path := left.pop()) not in found:
                found.add(path)
                left += self.references(path) if path.endswith(".py") else ()
        return found

    def of_argument(self, name: str) -> set[str]:
        if name.startswith(READS_EVERYTHING):
            return set(self.digests)
        if built := re.fullmatch(r"build/\w+/(.+)", name):
            if built[1] in ("braid", "clients"):
                return set()
            folder, program = posixpath.split(built[1])
            # A program at the top of the build folder may have its sources anywhere.
            sources = self.below.get(folder) or {path for path in self.digests if not TEST.search(path) or path.endswith(f"/{program}.cc")}
            return {path for path in sources if path.endswith((".cc", ".h"))} | (set() if program.endswith(".so") else self.support)
        if name in self.digests:
            return self.reachable({name} | self.without_tests(posixpath.dirname(name)))
        return self.reachable(self.below.get(name, ()))

    def of(self, job: Job) -> set[str]:
        """Follows the absolute paths in the job's command and environment."""
        words = [str(job.script)] if job.script else [*job.command, *job.environment.values()]
        values = [word.split("=")[-1] for word in words if not word.startswith("PYTHONPATH=")]
        return self.program.union(*(self.of_argument(os.path.relpath(os.path.realpath(value), self.root)) for value in values if value.startswith("/")))

    def is_current(self, job: Job) -> bool:
        """False if one of the job's files was written after the snapshot, so that the job may have seen other contents."""
        return all(file.exists() and file.stat().st_ctime_ns <= self.taken_ns for file in map(self.root.joinpath, self.of(job)))

    def digest(self, job: Job) -> str:
        variables = {name: value for name, value in os.environ.items() if name.startswith(("BRAID_", "GTEST_")) and name not in JOB_COUNTS}
        contents = [(path, self.digests[path]) for path in sorted(self.of(job))]
        return hashlib.sha256(repr((list(job.command), sorted({**variables, **job.environment}.items()), contents)).encode()).hexdigest()
