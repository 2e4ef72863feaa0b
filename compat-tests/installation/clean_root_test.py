"""What ./dev installs on a minimal Debian root is enough to configure, build and test Braid.

Nothing is compiled: the dependency records of this machine's build say which files it needs. The build's packages are installed. The tests'
packages are much larger, so apt only resolves them, and a file counts as present if its package is in the result.
"""

import pathlib
import platform
import re
import shlex
import shutil
import subprocess
import sys

import debian_root
from harness.broker import PROGRAM
from harness.fetched import NotRun
from system_files import Build, Packages, called_programs, imported_modules

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_RUN = 77
# Debian's versions are too old for some clients, so ./dev test uses the machine's own, and skips their tests if there are none.
# It also skips the check with promtool until ./dev full has installed that. Debian has no micromamba, without which MinIO and Garage are skipped.
OPTIONAL_PROGRAMS = {"go", "java", "javac", "keytool", "mvn", "node", "npm", "cargo", "promtool", "micromamba"}
FETCHED = "$HOME/.cache/braid/toolchain/bin:$PWD/build/python/bin"  # what ./dev fetches
# Only `./dev full` runs these, after it has installed FULL_PACKAGES.
FULL_ONLY = {ROOT / "compat-tests/installation" / name
             for name in ("container_image_test.py", "container_network.py", "deployment_test.py", "image_builder.py",
                          "chart_operations_test.py", "simulated_kubernetes.py", "guide_shell.py",
                          "chart_test.py", "helm_chart.py", "kubernetes_guest.py", "docker_guest.py", "registry_packages_test.py")}
FULL_ONLY |= set(ROOT.glob("compat-tests/installation/arm64_*.py")) | {ROOT / "compat-tests/harness/host_network.py"}
FULL_ONLY.add(ROOT / "compat-tests/clients/slow_reader_test.py")
DPKG_OPTIONS = "".join(f"path-exclude /usr/share/{folder}/*\n" for folder in ("doc", "man", "info", "locale"))


class CleanRoot:
    def __init__(self, folder: pathlib.Path, suite: str) -> None:
        self.folder, self.host = folder, Packages()
        debian_root.create(folder, suite)
        shutil.copy(debian_root.micromamba(), folder / "usr/local/bin")
        (folder / "etc/dpkg/dpkg.cfg.d/no-documents").write_text(DPKG_OPTIONS)
        shutil.copytree(ROOT, folder / "root/braid", ignore=lambda parent, _: ["build", ".git"] if pathlib.Path(parent) == ROOT else [])

    def run(self, script: str, stdin: str = "") -> str:
        ended = subprocess.run(debian_root.command(self.folder, f"cd braid; PATH={FETCHED}:$PATH; {script}"), input=stdin, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, check=False)
        if ended.returncode != 0 and "Failed to fetch" in ended.stdout:
            raise NotRun(f"apt cannot reach its mirror: {ended.stdout[-500:]}")
        if ended.returncode != 0:
            sys.exit(f"{ended.stdout[-3000:]}\n`{script}` fails on a clean root")
        return ended.stdout

    def installed(self) -> set[str]:
        return set(self.run("dpkg-query --show --showformat='${Package} '").split())

    def would_install(self, script: str) -> set[str]:
        (self.folder / "simulate.conf").write_text('APT::Get::Simulate "true";\n')
        return set(re.findall(r"(?m)^Inst ([^\s:]+)", self.run(f"APT_CONFIG=/simulate.conf {script}")))

    def absent(self, condition: str, names: set[str]) -> list[str]:
        """Those for which a shell condition on $name fails."""
        return self.run(f'while read -r name; do {condition} >/dev/null || echo "$name"; done', "".join(f"{name}\n" for name in sorted(names))).splitlines()

    def absent_files(self, paths: set[str]) -> dict[str, set[str]]:
        """Each with its packages on this machine."""
        return {path: self.host.of_file(path) for path in self.absent('test -e "$name"', paths)}


def expect_provided(absent: dict[str, set[str]], packages: set[str], list_name: str) -> None:
    """Comparing packages also accepts a file that has another name in the mirror's version of its package."""
    examples = {" or ".join(sorted(owners)) or "no package": what for what, owners in absent.items() if not owners & packages}
    if examples:
        sys.exit("\n".join(f"{list_name} in ./dev does not provide {what}, which is from {owner}" for owner, what in sorted(examples.items())))


def check_build(root: CleanRoot, build: Build) -> None:
    root.run("./dev deps build")
    files = build.files_of("braid") - build.precompiled_headers()
    assert any(path.endswith(".h") for path in files) and any(".so" in path for path in files), "the build has no dependency records"
    expect_provided(root.absent_files(files), root.installed(), "BUILD_PACKAGES")
    root.run("cmake --preset release")
    print(f"the build configures, and finds its {len(files)} system files", flush=True)


def check_tests(root: CleanRoot, build: Build) -> None:
    sources = [file for folder in ROOT.iterdir() if folder.is_dir() and folder.name != "build" for file in folder.rglob("*.py")]
    sources = [file for file in sources if file not in FULL_ONLY]
    files, modules = build.files_of("all"), imported_modules(sources)
    programs = called_programs(sources, root.host)
    assert {"kcat", "java", "strace"} <= set(programs) and modules, "the search for programs and modules is broken"

    resolved = root.would_install("./dev deps test")
    libraries = root.absent_files(files)
    absent_programs = {f"{name} (called by {programs[name].relative_to(ROOT)})": root.host.by_program[name]
                       for name in root.absent('command -v "$name"', set(programs) - OPTIONAL_PROGRAMS)}
    expect_provided(libraries | absent_programs, resolved | root.installed(), "TEST_PACKAGES")
    if absent := root.absent('build/python/bin/python3 -c "import $name"', modules):
        sys.exit(f"compat-tests/requirements.txt does not provide {', '.join(absent)}")
    root.run(shlex.join(["apt-get", "install", "-y", "--no-install-recommends", *sorted(resolved & set().union(*libraries.values()))]))
    root.run("cmake --preset release -DBRAID_TESTS=ON")
    print(f"the tests configure, and find their {len(files)} system files, {len(modules)} Python modules and {len(programs)} programs")


def main() -> None:
    system, folder = platform.freedesktop_os_release(), pathlib.Path(PROGRAM).resolve().parent
    if not debian_root.can_mount() or system["ID"] != "debian" or not (folder / "build.ninja").exists():
        raise NotRun("this test needs root, Debian and a Ninja build")
    build = Build(folder)
    with debian_root.memory_directory() as memory:
        root = CleanRoot(memory, system["VERSION_CODENAME"])
        check_build(root, build)
        check_tests(root, build)


if __name__ == "__main__":
    try:
        main()
    except NotRun as reason:
        print(reason)
        sys.exit(NOT_RUN)
