"""The image, the Compose cluster and the Kafka modules of Testcontainers, under Docker in an emulated guest. The checks are in engine/run.

usage: docker_engine.py [PACKAGE.deb] [CHECK ...]

The image is built around the package, by default that of the build which BRAID_PROGRAM belongs to.
The first run also builds the guest, in ~/.cache/braid.
"""

import shutil
import sys

import debian_root
import docker_guest
from container_image_test import package_of
from harness import etcd_releases, fetched
from harness.broker import PROGRAM
from image_builder import HERE, ROOT, Buildah

SOURCES = HERE / "engine"
CHECKS = ("image", "replaced", "quorum", "cluster", "go", "python", "java")
GUEST = docker_guest.Guest("docker", ("docker.io", "docker-compose", "kcat", "openjdk-17-jre-headless"))
GUEST_SECONDS = 3600


def add_go(folder):
    with fetched.folder("testcontainers_go", SOURCES / "go/go.sum", SOURCES / "go/main.go") as (place, stale):
        if stale:  # without optimisation, which halves the time
            fetched.run(["go", "build", "-gcflags=all=-N -l", "-ldflags=-s -w", "-o", place / "with_go", "."], fetched.COMPILE_SECONDS,
                        {"CGO_ENABLED": "0"}, cwd=SOURCES / "go")
        shutil.copy(place / "with_go", folder)


def add_python(folder):
    with fetched.folder("testcontainers_python", SOURCES / "requirements.txt") as (place, stale):
        if stale:
            fetched.run([sys.executable, "-m", "venv", "--clear", place / "environment"])
            fetched.run([place / "environment/bin/pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:", "--upgrade",
                         "--python-version", "3.11", "--target", place / "python", "-r", SOURCES / "requirements.txt"])
        shutil.copytree(place / "python", folder / "python")


def add_java(folder):
    with fetched.folder("testcontainers_java", SOURCES / "pom.xml") as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", SOURCES / "pom.xml", "dependency:build-classpath", f"-Dmdep.outputFile={place}/classpath"])
        classpath = (place / "classpath").read_text()
    fetched.build(["javac", "--release", "17", "-d", folder / "java", "-cp", classpath, SOURCES / "WithJava.java"])  # the guest has Debian's Java
    for jar in classpath.split(":"):
        shutil.copy(jar, folder / "java")


def add_images(folder, memory, package):
    buildah = Buildah(memory)
    buildah.build_around(package)
    buildah.build_etcd()
    for image in ("braid", "braid-etcd"):
        buildah.save(image, folder / f"{image}.tar")


def main(arguments):
    package = arguments.pop(0) if arguments and arguments[0].endswith(".deb") else None
    checks = docker_guest.select_checks(arguments, CHECKS)
    if not debian_root.can_mount() or not all(map(shutil.which, ("qemu-system-x86_64", "buildah", "debootstrap", "go", "mvn", "javac"))):
        print("this test needs root, qemu-system-x86, buildah, debootstrap, Go, Maven and a JDK")
        return 77
    etcd_releases.exit_unless_available(etcd_releases.IMAGE_MINORS)
    with debian_root.memory_directory() as memory:
        folder = memory / "guest"
        shutil.copytree(SOURCES, folder)
        shutil.copytree(ROOT / "packaging", folder / "packaging")
        (folder / "checks").write_text(" ".join(checks))
        for check, add in (("go", add_go), ("python", add_python), ("java", add_java)):
            if check in checks:
                add(folder)
        add_images(folder, memory, package or package_of(PROGRAM, memory / "packages"))
        exit_code = GUEST.run(folder, GUEST_SECONDS)
    print(f"{'passed' if exit_code == 0 else 'failed'} under Docker: {', '.join(checks)}")
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
