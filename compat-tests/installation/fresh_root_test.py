"""The README's commands on a minimal Debian root made by debootstrap, from a `git clone` of HEAD, as a user with sudo and micromamba.

usage: fresh_root_test.py SUITE [test] [unoptimized]
       fresh_root_test.py packages

SUITE is bookworm or trixie. `test` also runs `./dev test` there. `unoptimized` compiles with -O0, which is much faster.
`packages` compiles nothing: it installs the packages of build/release on a root of this machine's Debian version.
"""

import os
import pathlib
import platform
import shutil
import subprocess
import sys
import tempfile

import debian_root

ROOT = pathlib.Path(__file__).resolve().parents[2]
APT_INSTALL = "env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends"
ROUND_TRIP = """
{command} &
until {braid} health; do kill -0 $!; sleep 1; done
view_round_trip.sh 127.0.0.1:9092 {braid}
kill $!
wait $!
"""


def inside(root, script, user="tester", own_network=False):
    subprocess.run(debian_root.command(root, f"set -x; {script}", user, own_network), check=True, stdin=subprocess.DEVNULL, timeout=3 * 3600)


def round_trip(root, command, braid):
    """In a network namespace of its own, because the README's port may be in use on this machine."""
    inside(root, ROUND_TRIP.format(command=command, braid=braid), own_network=True)


def create_root(root, suite):
    debian_root.create(root, suite)
    shutil.copy(ROOT / "compat-tests/installation/view_round_trip.sh", root / "usr/local/bin")
    inside(root, "useradd -m -s /bin/bash tester; apt-get update -qq", user="root")


def clone_into(builder):
    shutil.copy(debian_root.micromamba(), builder / "usr/local/bin")
    subprocess.run(["git", "-C", ROOT, "bundle", "create", "-q", builder / "braid.bundle", "HEAD"], check=True)
    inside(builder, f"{APT_INSTALL} sudo git ca-certificates; echo 'tester ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/tester", user="root")
    inside(builder, "git clone -q /braid.bundle braid")


def check_packages(server, packages):
    """The tarball comes first, while nothing is installed."""
    for package in (*packages.glob("*.tar.gz"), *packages.glob("*.deb")):
        shutil.copy(package, server / "tmp")
    inside(server, "tar -xf /tmp/braid-*.tar.gz")
    round_trip(server, "braid-*/bin/braid serve braid-*/share/braid/server.properties --override log.dirs=$PWD/data", "braid-*/bin/braid")

    inside(server, f"{APT_INSTALL} /tmp/braid_*.deb; test -s /etc/ssl/certs/ca-certificates.crt; install -d -o tester /var/lib/braid", user="root")
    round_trip(server, "braid serve /etc/braid/server.properties", "braid")
    inside(server, "dpkg --purge braid; test ! -e /etc/braid; test -d /var/lib/braid/shard-0", user="root")


def check_built_packages():
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    with debian_root.memory_directory() as memory:
        subprocess.run(["cpack", "--config", ROOT / "build/release/CPackConfig.cmake", "-B", memory / "packages"], check=True)
        create_root(memory / "server", suite)
        check_packages(memory / "server", memory / "packages")
    print(f"{suite}: the tarball and the .deb work")


def main(suite, *options):
    if os.geteuid() != 0 or not all(map(shutil.which, ("debootstrap", "ip", "micromamba"))):
        print("this test needs root, debootstrap, iproute2 and micromamba")
        return 77
    if suite == "packages":
        check_built_packages()
        return 0
    with tempfile.TemporaryDirectory(prefix="braid-root-", dir="/var/tmp") as folder:
        builder, server = pathlib.Path(folder, "builder"), pathlib.Path(folder, "server")
        create_root(builder, suite)
        subprocess.run(["cp", "-a", builder, server], check=True)
        if "unoptimized" in options:
            launcher = builder / "usr/local/bin/unoptimized"
            launcher.write_text('#!/bin/sh\nexec "$@" -O0\n')
            launcher.chmod(0o755)
            (builder / "etc/profile.d/unoptimized.sh").write_text("export CMAKE_CXX_COMPILER_LAUNCHER=unoptimized\n")

        clone_into(builder)
        inside(builder, "time braid/dev serve --version")
        round_trip(builder, "braid/dev serve", "braid/build/release/braid")

        inside(builder, f"sudo {APT_INSTALL} libgtest-dev; cd braid/build; rm -r data release/CMakeCache.txt release/build.ninja")
        round_trip(builder, "braid/dev serve", "braid/build/release/braid")

        inside(builder, "braid/dev package")
        check_packages(server, builder / "home/tester/braid/build/packages")

        if "test" in options:
            inside(builder, "braid/dev test")
    print(f"{suite}: ./dev serve, the same with GoogleTest installed, the tarball and the .deb work"
          + ("; ./dev test passes" if "test" in options else ""))
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
