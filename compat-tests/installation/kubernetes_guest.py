"""The Helm chart and the commands of its guide, under Kubernetes in an emulated guest. The checks are in kubernetes/run.

usage: kubernetes_guest.py [PACKAGE.deb] [CHECK ...]

The image is built around the package, by default that of the build which BRAID_PROGRAM belongs to.
The first run also builds the guest, in ~/.cache/braid.
"""

import pathlib
import shutil
import subprocess
import sys

import debian_root
import docker_guest
import helm_chart
from docker_engine import make_package
from harness import etcd_releases
from harness.releases import released_program
from image_builder import BASE, ROOT, Buildah

CHECKS = ("cluster", "upgrade", "single")
GUEST = docker_guest.Guest("kubernetes", ("containerd", "containernetworking-plugins", "iptables", "openssl", "etcd-server", "curl", "kcat"))
GUEST_SECONDS = 3 * 3600
# The images of 0.4.0 had Debian's etcd.
DOCKERFILES = {
    "pause": f'FROM {BASE}\nUSER 65535\nCMD ["sleep", "infinity"]\n',
    "old-braid": "FROM braid\nCOPY braid /usr/bin/braid\n",
    "old-etcd": f"FROM {BASE}\nCOPY etcd etcdctl /usr/bin/\nUSER 1000\n",
}


def add_images(archive: pathlib.Path, memory: pathlib.Path, package: pathlib.Path, with_old: bool) -> None:
    buildah = Buildah(memory)
    buildah.build_around(package)
    buildah.build_etcd()
    pods = helm_chart.render({})
    names = {name: pods["StatefulSet", name]["spec"]["template"]["spec"]["containers"][0]["image"] for name in ("braid", "braid-etcd")}
    names["pause"] = "registry.example/pause:1"
    context = memory / "context"
    context.mkdir()
    if with_old:
        names |= {"old-braid": "old.example/braid:0.4.0", "old-etcd": "old.example/braid-etcd:3.4"}
        for program in (released_program(helm_chart.RELEASE_0_4_0), "/usr/bin/etcd", "/usr/bin/etcdctl"):
            shutil.copy(program, context)
    for image, name in names.items():
        if image in DOCKERFILES:
            (context / "Dockerfile").write_text(DOCKERFILES[image])
            buildah.build(image, context / "Dockerfile", context)
        buildah.output("push", "--quiet", "--disable-compression", image, f"oci:{memory}/layout:{name}")
    # One archive holds the shared layers only once.
    subprocess.run(["tar", "--create", "--file", archive, "--directory", memory / "layout", "blobs", "index.json", "oci-layout"], check=True)


def add_files(folder: pathlib.Path) -> None:
    shutil.copytree(helm_chart.SCRIPTS, folder)
    shutil.copytree(ROOT / "packaging", folder / "packaging", symlinks=True)
    (folder / "guide").mkdir()
    for page in (helm_chart.GUIDE, helm_chart.GUIDE.with_name("deployment.md")):
        for name, block in helm_chart.guide_blocks("sh", page).items():
            (folder / "guide" / name).write_text(block)
    (folder / "old_manifest.yaml").write_text(helm_chart.manifest_of_0_4_0())


def add_programs(folder: pathlib.Path) -> None:
    folder.mkdir()
    for names in helm_chart.PACKAGES.values():
        for name in names:
            shutil.copy(helm_chart.program(name), folder)


def main(arguments: list[str]) -> int:
    package = pathlib.Path(arguments.pop(0)) if arguments and arguments[0].endswith(".deb") else None
    checks = docker_guest.select_checks(arguments, CHECKS)
    if not debian_root.can_mount() or not all(map(shutil.which, ("qemu-system-x86_64", "buildah", "debootstrap", "micromamba", "go", "etcd"))):
        print("this test needs root, qemu-system-x86, buildah, debootstrap, micromamba, Go and etcd-server")
        return 77
    etcd_releases.exit_unless_available(etcd_releases.IMAGE_MINORS)
    with debian_root.memory_directory() as memory:
        folder = memory / "guest"
        add_files(folder)
        add_programs(folder / "bin")
        add_images(folder / "images.tar", memory, package or make_package(memory / "packages"), with_old="upgrade" in checks)
        (folder / "checks").write_text(" ".join(checks))
        exit_code: int = GUEST.run(folder, GUEST_SECONDS)
    print(f"{'passed' if exit_code == 0 else 'failed'} under Kubernetes: {', '.join(checks)}")
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
