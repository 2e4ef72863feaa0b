"""Wraps the program of Braid's tarball, and the code in test_broker, as a wheel or as an npm package. Both are named braid-kafka.

usage: wrap_tarball.py wheel FOLDER TARBALL
       wrap_tarball.py fallback-wheel FOLDER TARBALL
       wrap_tarball.py npm FOLDER TARBALL...

It writes the package and its checksum into FOLDER, and prints the package's path. npm has one file for each version of a package, so the
package that is published gets the tarballs of all architectures. The fallback wheel has no program. Installers pick it on the other
platforms, so that a project that depends on braid-kafka can be installed there.
"""

import base64
import csv
import dataclasses
import hashlib
import itertools
import json
import os
import pathlib
import re
import shutil
import sys
import tarfile
import tempfile
import zipfile

import glibc_versions
from complete_package import GLIBC_OLDEST, LIBRARIES, MANUAL, output

SOURCES = pathlib.Path(__file__).resolve().parent / "test_broker"
MANIFEST = json.loads((SOURCES / "node/package.json").read_text(encoding="utf-8"))
# The program, what it loads and runs, and the licences.
WRAPPED = ("bin", LIBRARIES, "share/braid/braid_compat", f"{MANUAL}/LICENSE", f"{MANUAL}/copyright*", f"{MANUAL}/third-party")
MACHINES = ("x86_64", "aarch64")
LIBSTDCXX_OF_OLDEST = {"GLIBCXX": (3, 4, 29), "CXXABI": (1, 3, 13)}  # the last versions of libstdc++'s symbols that manylinux_2_34 allows
LOADED_AT_RUN_TIME = {"libgssapi_krb5.so.2": "$ORIGIN", "ossl-modules/legacy.so": "$ORIGIN/.."}  # with the way to the other libraries
COMPRESSION_LEVEL = 6
ENTRY_POINTS = "[console_scripts]\nbraid = braid_kafka.__main__:main\n\n[pytest11]\nbraid_kafka = braid_kafka.pytest_plugin\n"


@dataclasses.dataclass(frozen=True)
class Tarball:
    path: pathlib.Path
    version: str
    machine: str

    @staticmethod
    def named(name: str) -> Tarball:
        path = pathlib.Path(name)
        found = re.fullmatch(rf"braid-([\d.]+)-linux-({'|'.join(MACHINES)})\.tar\.gz", path.name)
        if not found or not path.is_file():
            sys.exit(f"{name} is not a file named braid-VERSION-linux-MACHINE.tar.gz, where MACHINE is {' or '.join(MACHINES)}")
        return Tarball(path, found[1], found[2])

    def unpack(self, prefix: pathlib.Path) -> None:
        top = self.path.name.removesuffix(".tar.gz")
        prefix.mkdir(parents=True, exist_ok=True)
        output("tar", "-xf", self.path, "-C", prefix, "--strip-components=1", "--no-same-owner", "--wildcards", *(f"{top}/{name}" for name in WRAPPED))


def copy_sources(language_folder: str, package: pathlib.Path) -> None:
    shutil.copytree(SOURCES / language_folder, package, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(SOURCES / "guardian", package)


def files_below(folder: pathlib.Path) -> list[pathlib.Path]:
    return sorted(path for path in folder.rglob("*") if path.is_file())


def conform_to_manylinux(prefix: pathlib.Path) -> glibc_versions.Version:
    """Lets auditwheel see that the files need only glibc, and returns the version of glibc that they need.

    auditwheel follows each library's own search path, and holds the versions of libstdc++'s symbols against the system's copy even if
    the wheel has its own. A symbol without a version resolves to the newest definition in the bundled libstdc++, which is the one it had.
    """
    libraries = prefix / LIBRARIES
    files = [prefix / "bin/braid", *files_below(libraries)]
    changed = set(LOADED_AT_RUN_TIME)
    for name, path in LOADED_AT_RUN_TIME.items():
        output("patchelf", "--force-rpath", "--set-rpath", path, libraries / name)
    for file, (family, allowed) in itertools.product(files, LIBSTDCXX_OF_OLDEST.items()):
        newer = {name: version for name, version in glibc_versions.imported_symbols(file, family).items() if version > allowed}
        glibc_versions.remove_versions(file, newer, family)
        if newer and file.parent == libraries:
            changed.add(file.name)
    with (prefix / MANUAL / "third-party/README.md").open("a", encoding="utf-8") as notes:
        notes.write(f"\nFor the wheel, the search paths or required symbol versions of these files were changed too: {', '.join(sorted(changed))}.\n")
    return max(GLIBC_OLDEST, *(version[:2] for file in files for version in glibc_versions.imported_symbols(file).values()))


def write_wheel_metadata(folder: pathlib.Path, version: str, tag: str) -> None:
    fields = {"Metadata-Version": "2.1", "Name": MANIFEST["name"], "Version": version, "Summary": MANIFEST["description"], "License": MANIFEST["license"],
              "Classifier": "Framework :: Pytest", "Requires-Python": ">=3.14", "Description-Content-Type": "text/markdown"}
    folder.mkdir()
    header = "".join(f"{name}: {value}\n" for name, value in fields.items())
    (folder / "METADATA").write_bytes(f"{header}\n".encode() + (SOURCES / "README.md").read_bytes())
    (folder / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: braid ({version})\nRoot-Is-Purelib: false\nTag: {tag}\n")
    (folder / "entry_points.txt").write_text(ENTRY_POINTS)
    rows = []
    for file in files_below(folder.parent):
        digest = base64.urlsafe_b64encode(hashlib.sha256(file.read_bytes()).digest()).rstrip(b"=").decode()
        rows.append((file.relative_to(folder.parent), f"sha256={digest}", file.stat().st_size))
    with (folder / "RECORD").open("w", encoding="utf-8", newline="") as record:
        csv.writer(record, lineterminator="\n").writerows([*rows, (f"{folder.name}/RECORD", "", "")])


def make_wheel(staging: pathlib.Path, folder: pathlib.Path, tarball: Tarball, has_program: bool) -> pathlib.Path:
    package, release = staging / "braid_kafka", f"braid_kafka-{tarball.version}"
    copy_sources("python/braid_kafka", package)
    tag = "py3-none-any"
    if has_program:
        tarball.unpack(package)
        major, minor = conform_to_manylinux(package)
        tag = f"py3-none-manylinux_{major}_{minor}_{tarball.machine}"
    write_wheel_metadata(staging / f"{release}.dist-info", tarball.version, tag)
    wheel = folder / f"{release}-{tag}.whl"
    with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED, compresslevel=COMPRESSION_LEVEL, strict_timestamps=False) as archive:
        for file in files_below(staging):
            archive.write(file, file.relative_to(staging))
    return wheel


def without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    return member


def make_npm_package(staging: pathlib.Path, folder: pathlib.Path, tarballs: list[Tarball]) -> pathlib.Path:
    package, version = staging / "package", tarballs[0].version
    if any(tarball.version != version for tarball in tarballs):
        sys.exit(f"the tarballs have different versions: {', '.join(tarball.path.name for tarball in tarballs)}")
    copy_sources("node", package)
    shutil.copy(SOURCES / "README.md", package)
    for tarball in tarballs:
        tarball.unpack(package / tarball.machine)
    manifest = {**MANIFEST, "version": version}
    # npm's trusted publishing requires the repository whose workflow publishes the package.
    if (server := os.environ.get("GITHUB_SERVER_URL")) and (repository := os.environ.get("GITHUB_REPOSITORY")):
        manifest["repository"] = {"type": "git", "url": f"git+{server}/{repository}.git"}
    (package / "package.json").write_text(json.dumps(manifest, indent=2) + "\n", encoding="utf-8")
    packed = folder / f"{MANIFEST['name']}-{version}.tgz"
    with tarfile.open(packed, "w:gz", compresslevel=COMPRESSION_LEVEL) as archive:
        for file in files_below(package):
            archive.add(file, str(file.relative_to(staging)), filter=without_owner)
    return packed


def main(arguments: list[str]) -> None:
    with tempfile.TemporaryDirectory(prefix="braid-") as staging:
        match arguments:
            case ["wheel" | "fallback-wheel" as kind, folder, name] if pathlib.Path(folder).is_dir():
                package = make_wheel(pathlib.Path(staging), pathlib.Path(folder), Tarball.named(name), has_program=kind == "wheel")
            case ["npm", folder, *names] if names and pathlib.Path(folder).is_dir():
                package = make_npm_package(pathlib.Path(staging), pathlib.Path(folder), [Tarball.named(name) for name in names])
            case _:
                sys.exit(__doc__)
    package.with_name(f"{package.name}.sha256").write_text(f"{hashlib.sha256(package.read_bytes()).hexdigest()}  {package.name}\n")
    print(package)


if __name__ == "__main__":
    main(sys.argv[1:])
