"""Which files of the system a finished build and the tests use, and which Debian packages those files come from."""

import ast
import collections
import os
import pathlib
import re
import shutil
import subprocess
import sysconfig
from collections.abc import Iterable, Iterator

PYTHON_MODULES = pathlib.Path(sysconfig.get_path("purelib"))
# Their first argument is always a program or a command line.
LAUNCHERS = re.compile(r"subprocess\.(run|Popen|call|check_call|check_output)|os\.execvpe?|shutil\.which|(fetched\.)?needs")
OPTION = re.compile(r"--?[A-Za-z]")


def output(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Build:
    """The dependency records of a Ninja build."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.cache = dict(re.findall(r"(?m)^(\w+):\w+=(.*)$", (folder / "CMakeCache.txt").read_text()))
        self.headers = {record.partition(":")[0]: set(re.findall(r"(?m)^ +(/.*)$", record)) for record in self.ninja("deps").split("\n\n")}

    def ninja(self, *tool: str) -> str:
        return output("ninja", "-n", "-C", self.folder, "-t", *tool)

    def files_of(self, target: str) -> set[str]:
        """The headers, libraries and other inputs from outside the project. Those of the compiler and its standard library come with any toolchain."""
        inputs = self.ninja("inputs", target).splitlines()
        files = {name for name in inputs if name.startswith("/")}.union(*(self.headers.get(name, ()) for name in inputs))
        built_in = output(self.cache["CMAKE_CXX_COMPILER"], "-print-file-name=include").strip()
        own = tuple(os.path.realpath(folder) + "/" for folder in (self.folder, self.cache["CMAKE_HOME_DIRECTORY"], built_in, self.cache["BRAID_GCC_FOLDER"]))
        return {name for name in files if not os.path.realpath(name).startswith(own)}

    def precompiled_headers(self) -> set[str]:
        """With BRAID_PCH, every object file depends on these, which include GoogleTest."""
        return set().union(*(headers for target, headers in self.headers.items() if target.endswith(".pch")))


class Packages:
    """The files of this machine's installed packages."""

    def __init__(self) -> None:
        self.by_path: dict[str, set[str]] = collections.defaultdict(set)
        self.by_program: dict[str, set[str]] = collections.defaultdict(set)
        for listing in pathlib.Path("/var/lib/dpkg/info").glob("*.list"):
            package = listing.stem.partition(":")[0]
            for path in listing.read_text(errors="replace").splitlines():
                self.by_path[path.removeprefix("/usr")].add(package)  # /lib is a link to /usr/lib
                folder, _, name = path.rpartition("/")
                if folder.endswith(("/bin", "/sbin")):
                    self.by_program[name].add(package)

    def of_file(self, path: str) -> set[str]:
        folder, name = os.path.split(path)
        return self.by_path[os.path.join(os.path.realpath(folder), name).removeprefix("/usr")]


def python_nodes(files: Iterable[pathlib.Path]) -> Iterator[tuple[pathlib.Path, ast.AST]]:
    return ((file, node) for file in files for node in ast.walk(ast.parse(file.read_bytes())))


def literal_words(nodes: list[ast.expr]) -> list[str]:
    return [node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else "" for node in nodes]


def called_programs(files: list[pathlib.Path], packages: Packages) -> dict[str, pathlib.Path]:
    """The programs of this machine that Python files call by name, each with one of its callers.

    Commands also reach `subprocess` through variables and functions, so any list or call counts that starts with a packaged program and has an option.
    """
    programs = {}
    for file, node in python_nodes(files):
        elements = node.args if isinstance(node, ast.Call) else node.elts if isinstance(node, ast.List | ast.Tuple) else []
        if not elements:
            continue
        name, *arguments = literal_words(elements)
        if isinstance(node, ast.Call) and LAUNCHERS.fullmatch(ast.unparse(node.func)):
            name = name or next(iter(literal_words(getattr(elements[0], "elts", []))), "")
        elif name not in packages.by_program or not any(map(OPTION.match, arguments)):
            continue
        if name and "/" not in name and shutil.which(name):
            programs[name] = file
    return programs


def imported_modules(files: list[pathlib.Path]) -> set[str]:
    """The modules that Python files import from the packages of this interpreter."""
    names = set()
    for _, node in python_nodes(files):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module:
            names.add(node.module)
    own = {part for file in files for part in (file.stem, file.parent.name)}
    roots = {name.partition(".")[0] for name in names} - own
    return {root for root in roots if (PYTHON_MODULES / root).exists() or (PYTHON_MODULES / f"{root}.py").exists()}
