"""The service of the .deb and of the tarball under systemd, in an emulated guest. The checks are in systemd/run.

usage: systemd_service.py [CHECK ...]

The packages are those of the build which BRAID_PROGRAM belongs to. The first run also builds the guest, in ~/.cache/braid.
"""

import pathlib
import re
import shutil
import subprocess
import sys

import debian_root
import docker_guest
from harness import etcd_releases
from harness.broker import PROGRAM
from harness.releases import ROOT, released_program

SOURCES = pathlib.Path(__file__).resolve().parent / "systemd"
CHECKS = re.findall(r"(?m)^check_(\w+)\(\)", (SOURCES / "run").read_text())
RELEASE, RELEASE_VERSION = "fab5cb60", "0.4.0"
GUEST_SECONDS = 3600
# The first check needs a broker that systemd starts during the boot.
INIT = docker_guest.SYSTEMD_INIT.replace("exec ", "(cd /mnt && ./before_boot)\nexec ")


def output(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def add_packages(folder: pathlib.Path, staging: pathlib.Path) -> list[str]:
    """Returns the dependencies of the .deb. Both are stored uncompressed, because the guest is slow."""
    output("cpack", "--config", pathlib.Path(PROGRAM).resolve().parent / "CPackConfig.cmake", "-B", staging)
    deb, = staging.glob("*.deb")
    tarball, = staging.glob("*.tar.gz")
    output("gunzip", tarball)
    shutil.copy(tarball.with_suffix(""), folder / tarball.name)
    output("dpkg-deb", "--raw-extract", deb, staging / "new")
    output("dpkg-deb", "-Znone", "--build", staging / "new", folder / "new.deb")
    return sorted({each.split()[0] for each in output("dpkg-deb", "--field", deb, "Depends").split(",")})


def add_released_package(folder: pathlib.Path, root: pathlib.Path) -> None:
    """The program, unit and configuration of the release's .deb, which had no maintainer scripts."""
    for source, target in (("braid.service", "usr/lib/systemd/system/braid.service"), ("server.properties", "etc/braid/server.properties"),
                           ("conffiles", "DEBIAN/conffiles")):
        (root / target).parent.mkdir(parents=True)
        (root / target).write_text(output("git", "-C", ROOT, "show", f"{RELEASE}:packaging/{source}"))
    output("install", "-D", "--strip", released_program(RELEASE), root / "usr/bin/braid")
    (root / "DEBIAN/control").write_text(f"Package: braid\nVersion: {RELEASE_VERSION}\nArchitecture: amd64\nMaintainer: Braid\nDescription: Braid\n")
    output("dpkg-deb", "-Znone", "--build", root, folder / "old.deb")


def add_manual_commands(folder: pathlib.Path) -> None:
    """Each script is the first shell block below a heading."""
    for script, page, heading in (("install_tarball", "guides/installation.md", "As a service"), ("add_directory", "guides/installation.md", "Data disks"),
                                  ("move_disk", "operations/upgrading.md", "The systemd service")):
        block, = re.findall(rf"(?s)## {heading}\n.*?```sh\n(.*?)```", (ROOT / "docs" / page).read_text())
        (folder / script).write_text(block.replace("sudo ", "").replace("build/packages/", ""))


def main(arguments: list[str]) -> int:
    checks = docker_guest.select_checks(arguments, CHECKS)
    if not debian_root.can_mount() or not all(map(shutil.which, ("qemu-system-x86_64", "debootstrap"))):
        print("this test needs root, qemu-system-x86 and debootstrap")
        return 77
    etcd_releases.exit_unless_available(["3.6"])
    with debian_root.memory_directory() as memory:
        folder = memory / "guest"
        shutil.copytree(SOURCES, folder)
        shutil.copy(etcd_releases.programs("3.6") / "etcd", folder)
        (folder / "checks").write_text(" ".join(check for check in CHECKS if check in checks))
        dependencies = add_packages(folder, memory / "packages")
        add_released_package(folder, memory / "released")
        add_manual_commands(folder)
        exit_code: int = docker_guest.Guest("systemd", ("systemd", "libnss-systemd", *dependencies), INIT, "2G").run(folder, GUEST_SECONDS)
    print(f"{'passed' if exit_code == 0 else 'failed'} under systemd: {', '.join(checks)}")
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
