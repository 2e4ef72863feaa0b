"""Unpacks Debian's arm64 builds of Braid's libraries, and GCC's from conda-forge, into the user's cache, where cmake/arm64_toolchain.cmake finds them.

apt uses this machine's mirrors with a state of its own, so this needs no root and adds no architecture to dpkg.
"""

import fcntl
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "braid/arm64"
SYSROOT = CACHE / "sysroot"
OTHER_PACKAGES = ["libc6-dev", "libgtest-dev", "libbenchmark-dev"]
GCC_PACKAGES = ["libstdcxx-devel_linux-aarch64=16", "libgcc-devel_linux-aarch64=16"]  # from conda-forge
TRIPLE, CONDA_TRIPLE = "aarch64-linux-gnu", "aarch64-conda-linux-gnu"
# qemu looks for every absolute path in the sysroot first, so folders such as /etc and /var would hide this machine's.
# The CMake files of prometheus-cpp check that the program civetweb exists.
KEPT_PATHS = ["lib", "usr/bin/civetweb", "usr/include", "usr/lib", "usr/share/cmake", "usr/share/pkgconfig"]
APT_SETTINGS = """
APT::Architecture "arm64";
#clear APT::Architectures;
APT::Architectures {{ "arm64"; }};
Dir::State "{folder}";
Dir::State::status "{folder}/status";
Dir::Cache "{folder}";
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
"""


def packages() -> list[str]:
    """The libraries among BUILD_PACKAGES in ./dev, each with its alternatives, and those of the compiler and the tests."""
    listed, = re.findall(r"BUILD_PACKAGES=\((.*?)\)", (ROOT / "dev").read_text(), re.DOTALL)
    return [name for name in shlex.split(listed) if name.endswith("-dev")] + OTHER_PACKAGES


def download(folder: pathlib.Path, names: list[str]) -> list[pathlib.Path]:
    for name in ("lists/partial", "archives/partial"):
        (folder / name).mkdir(parents=True)
    (folder / "status").touch()
    (folder / "apt.conf").write_text(APT_SETTINGS.format(folder=folder))
    apt = ["apt-get", "-qq", "--config-file", str(folder / "apt.conf")]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "satisfy", "--download-only", "--no-install-recommends", *names], check=True)
    return sorted(folder.glob("archives/*.deb"))


def make_links_relative(root: pathlib.Path) -> None:
    for link in [path for path in root.rglob("*") if path.is_symlink() and path.readlink().is_absolute()]:
        target = root / link.readlink().relative_to("/")
        link.unlink()
        link.symlink_to(os.path.relpath(target, link.parent))


def add_gcc_libraries(prefix: pathlib.Path, root: pathlib.Path) -> None:
    """clang uses the latest GCC that it finds in the sysroot."""
    if shutil.which("micromamba") is None:
        sys.exit("the build for arm64 needs micromamba")
    subprocess.run(["micromamba", "create", "--yes", "--quiet", "--platform", "linux-aarch64", "--override-channels", "--channel", "conda-forge",
                    "--prefix", prefix, *GCC_PACKAGES], check=True)
    source, = prefix.glob(f"lib/gcc/{CONDA_TRIPLE}/*")
    gcc = shutil.copytree(source, root / "usr/lib/gcc" / TRIPLE / source.name)
    (gcc / "include/c++" / CONDA_TRIPLE).rename(gcc / "include/c++" / TRIPLE)
    for name in ("libstdc++.so.6", "libgcc_s.so.1"):
        for older in root.glob(f"**/lib/{TRIPLE}/{name}"):
            shutil.copyfile(gcc / name, older)


def create(names: list[str]) -> None:
    with tempfile.TemporaryDirectory(dir=CACHE) as folder:
        unpacked = pathlib.Path(folder, "unpacked")
        for package in download(pathlib.Path(folder), names):
            subprocess.run(["dpkg-deb", "--extract", package, unpacked], check=True)
        make_links_relative(unpacked)
        add_gcc_libraries(pathlib.Path(folder, "gcc"), unpacked)
        shutil.rmtree(SYSROOT, ignore_errors=True)
        for name in KEPT_PATHS:
            if (unpacked / name).exists():
                (SYSROOT / name).parent.mkdir(parents=True, exist_ok=True)
                (unpacked / name).rename(SYSROOT / name)


def main() -> None:
    CACHE.mkdir(parents=True, exist_ok=True)
    stamp, names = CACHE / "packages", packages()
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (SYSROOT.exists() and stamp.exists() and stamp.read_text().split() == names + GCC_PACKAGES + KEPT_PATHS):
            print(f"unpacking arm64 packages into {SYSROOT}", flush=True)
            stamp.unlink(missing_ok=True)
            create(names)
            stamp.write_text("\n".join(names + GCC_PACKAGES + KEPT_PATHS))


if __name__ == "__main__":
    main()
