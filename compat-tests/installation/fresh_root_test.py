"""The README's commands on a minimal Debian root made by debootstrap, from a `git clone` of HEAD, as a user with sudo.

usage: fresh_root_test.py SUITE [test] [unoptimized]

SUITE is bookworm or trixie. `test` also runs `./dev test` there. `unoptimized` compiles with -O0, which is much faster.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import debian_root

ROOT = pathlib.Path(__file__).resolve().parents[2]
APT_INSTALL = "sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends"
ROUND_TRIP = """
{command} &
until kcat -b 127.0.0.1:9092 -L >/dev/null 2>&1; do kill -0 $!; sleep 1; done
echo hello | kcat -b 127.0.0.1:9092 -P -t greetings
test "$(kcat -b 127.0.0.1:9092 -C -t greetings -o -1 -e)" = hello
kill $!
wait $!
"""


def inside(root, script, user="tester", own_network=False):
    subprocess.run(debian_root.command(root, f"set -x; {script}", user, own_network), check=True, stdin=subprocess.DEVNULL, timeout=3 * 3600)


def round_trip(root, command):
    """In a network namespace of its own, because the README's port may be in use on this machine."""
    inside(root, ROUND_TRIP.format(command=command), own_network=True)


def create_root(root, suite):
    debian_root.create(root, suite)
    subprocess.run(["git", "-C", ROOT, "bundle", "create", "-q", root / "braid.bundle", "HEAD"], check=True)
    inside(root, "apt-get update -qq; apt-get install -y -qq --no-install-recommends sudo git ca-certificates kcat; "
                 "useradd -m -s /bin/bash tester; echo 'tester ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/tester", user="root")


def main(suite, *options):
    if os.geteuid() != 0 or not all(map(shutil.which, ("debootstrap", "ip"))):
        print("this test needs root, debootstrap and iproute2")
        return 77
    with tempfile.TemporaryDirectory(prefix="braid-root-", dir="/var/tmp") as folder:
        builder, server = pathlib.Path(folder, "builder"), pathlib.Path(folder, "server")
        create_root(builder, suite)
        subprocess.run(["cp", "-a", builder, server], check=True)
        if "unoptimized" in options:
            compiler = builder / "usr/local/bin/c++"
            compiler.write_text('#!/bin/sh\nexec /usr/bin/c++ "$@" -O0\n')
            compiler.chmod(0o755)

        inside(builder, "git clone -q /braid.bundle braid; time braid/dev serve --version")
        round_trip(builder, "braid/dev serve")

        inside(builder, f"{APT_INSTALL} libgtest-dev; rm braid/build/release/CMakeCache.txt braid/build/release/build.ninja")
        round_trip(builder, "braid/dev serve")

        inside(builder, "braid/dev package; cp braid/build/packages/*.deb /tmp/braid.deb")
        shutil.copy(builder / "tmp/braid.deb", server / "tmp")
        inside(server, f"{APT_INSTALL} /tmp/braid.deb; sudo install -d -o tester /var/lib/braid")
        round_trip(server, "braid serve /etc/braid/server.properties")
        inside(server, "sudo dpkg --purge braid; test ! -e /etc/braid; test -d /var/lib/braid/shard-0")

        if "test" in options:
            inside(builder, "braid/dev test")
    print(f"{suite}: ./dev serve, the same with GoogleTest installed, and the .deb work" + ("; ./dev test passes" if "test" in options else ""))
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
