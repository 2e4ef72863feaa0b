"""Builds the Dockerfiles with buildah in a chroot, and runs the images. A debootstrap root stands in for debian:bookworm-slim, so nothing is pulled.

usage: container_image_test.py [PROGRAM | PACKAGE.deb]

A package, or the one that is made from the build folder of PROGRAM, replaces the build stage. The image of etcd then gets cached programs.
"""

import pathlib
import shlex
import shutil
import subprocess
import sys

import debian_root
from harness import etcd_releases
from image_builder import ROOT, Buildah

BROKER_CHECKS = """
test "$(id -u)" = 1000
if command -v g++ || {health}; then exit 1; fi
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092
start() {{ {command} & until {health}; do kill -0 $!; sleep 1; done; }}
stop() {{ kill $!; wait $!; }}
start
/mnt/view_round_trip.sh 127.0.0.1:9092 braid
stop
test -d /var/lib/kafka/data/shard-0
start
test "$(braid topic consume paid)" = lamp
stop
"""
VOLUME_FUNCTIONS = """uses() { test "$(/etc/kafka/docker/run --print-config | awk '$1 == "log.dir" { print $2 }')" = "$1"; }; """
VOLUME_CHECKS = (
    ("/bitnami", "uses /bitnami/kafka/data; mkdir /var/lib/kafka/data/shard-0; uses /var/lib/kafka/data"),
    ("/bitnami/kafka", "uses /bitnami/kafka/data"),
    ("/bitnami/kafka/config", "uses /var/lib/kafka/data; echo log.dir=/own >/bitnami/kafka/config/server.properties; uses /own"),
    ("/tmp/kraft-combined-logs", "uses /tmp/kraft-combined-logs"),
    ("/kafka", "uses /var/lib/kafka/data; export KAFKA_ZOOKEEPER_CONNECT=localhost:2181; uses /kafka/kafka-logs"),
    ("/locked", "chmod 555 /locked; KAFKA_LOG_DIRS=/locked /etc/kafka/docker/run 2>&1 | grep 'user:. in a Compose file'"),
)
ETCD_CHECKS = """
test "$(id -u)" = 1000
{command} &
until etcdctl endpoint health; do kill -0 $!; sleep 1; done
etcdctl endpoint status | grep ', 3\\.6\\.'
etcdctl snapshot save /tmp/etcd.db
etcdutl snapshot status /tmp/etcd.db
kill $!
wait
test "$(bbolt get /var/lib/etcd/data/member/snap/db cluster clusterVersion)" = 3.6.0
etcd-3.5 --version
test -s /usr/share/doc/etcd/go.etcd.io/etcd/server/v3/LICENSE
"""


def package_of(program, folder):
    subprocess.run(["cpack", "-G", "DEB", "--config", pathlib.Path(program).resolve().parent / "CPackConfig.cmake", "-B", folder], check=True)
    return next(folder.glob("*.deb"))


def check_volumes(buildah, memory):
    for number, (mount, script) in enumerate(VOLUME_CHECKS):
        volume = memory / f"volume-{number}"
        volume.mkdir()
        shutil.chown(volume, 1000)
        buildah.run("braid", VOLUME_FUNCTIONS + script, f"--volume={volume}:{mount}")


def main(program=None):
    if not debian_root.can_mount() or not all(map(shutil.which, ("buildah", "debootstrap", "ip", "go", "micromamba"))):
        print("this test needs root, buildah, debootstrap, iproute2, Go and micromamba")
        return 77
    etcd_releases.exit_unless_available(etcd_releases.IMAGE_MINORS)
    with debian_root.memory_directory() as memory:
        buildah = Buildah(memory)
        if program:
            config = buildah.build_around(program if program.endswith(".deb") else package_of(program, memory / "package"))
        else:
            config = buildah.build("braid", ROOT / "Dockerfile", ROOT)
        buildah.run("braid", BROKER_CHECKS.format(command=shlex.join(config["Cmd"]), health=shlex.join(config["Healthcheck"]["Test"][1:])))
        buildah.run("braid", "/mnt/other_images.sh")
        check_volumes(buildah, memory)

        config = buildah.build_etcd() if program else buildah.compile_etcd()
        buildah.run("braid-etcd", ETCD_CHECKS.format(command=shlex.join(config["Cmd"])))
    print("both images build and run" + (", with a prebuilt program" if program else ""))
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
