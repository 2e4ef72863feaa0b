"""Builds and runs images with buildah in a chroot. A debootstrap root stands in for debian:bookworm-slim, so nothing is pulled."""

import json
import pathlib
import re
import shlex
import shutil
import subprocess

import debian_root
from harness import etcd_releases

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BASE = "debian:bookworm-slim"
BUILD_SECONDS, RUN_SECONDS = 3 * 3600, 300
# Like the slim image, the base unpacks no documentation except licences. Packaging reads /usr/share/doc.
DPKG_FILTERS = """path-exclude /usr/share/doc/*
path-include /usr/share/doc/*/copyright
path-exclude /usr/share/man/*
"""
GO_SETTINGS = ("GOCACHE", "GOMODCACHE", "GOPROXY", "GOSUMDB", "GONOSUMDB", "GOFLAGS")
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
NOT_IN_SLIM = ("var/cache/apt/archives/*.deb", "var/cache/apt/*.bin", "var/lib/apt/lists/*_*", "usr/share/locale/*", "usr/share/man/*")


class Buildah:
    """Its images and containers are in `folder`."""

    def __init__(self, folder):
        self.command = ["buildah", "--root", f"{folder}/storage", "--runroot", f"{folder}/run"]
        self.folder = folder
        self._import_base()
        self._import_micromamba()

    def output(self, *arguments):
        return subprocess.run([*self.command, *arguments], check=True, stdout=subprocess.PIPE, text=True, timeout=BUILD_SECONDS).stdout.strip()

    def _import_base(self):
        root = self.folder / "base"
        subprocess.run(["cp", "--archive", debian_root.cached_base(), root], check=True)
        (root / "etc/dpkg/dpkg.cfg.d/slim").write_text(DPKG_FILTERS)
        for pattern in NOT_IN_SLIM:
            subprocess.run(["rm", "-rf", *root.glob(pattern)], check=True)
        container = self.output("from", "scratch")
        self.output("add", container, root, "/")
        self.output("commit", "--quiet", "--rm", container, BASE)

    def _import_micromamba(self):
        container = self.output("from", "scratch")
        self.output("add", container, debian_root.micromamba(), "/bin/micromamba")
        self.output("commit", "--quiet", "--rm", container, re.search(r"--from=(\S+/micromamba:\S+)", (ROOT / "Dockerfile").read_text())[1])

    def build(self, image, dockerfile, context, *options):
        """Returns the image's configuration. Only Docker's format has a health check."""
        subprocess.run([*self.command, "build", "--isolation=chroot", "--pull-never", "--format=docker", "--tag", image, "--file", dockerfile, *options,
                        context], check=True, stdin=subprocess.DEVNULL, timeout=BUILD_SECONDS)
        return json.loads(self.output("inspect", "--type=image", image))["Docker"]["config"]

    def build_around(self, package):
        """Builds the image `braid` with a .deb in place of the Dockerfile's build stage."""
        stage = self.folder / "stage"
        (stage / "src/build/packages").mkdir(parents=True)
        shutil.copy(package, stage / "src/build/packages")
        return self.build("braid", ROOT / "Dockerfile", ROOT, f"--build-context=build={stage}")

    def build_etcd(self):
        """Builds the image `braid-etcd` with cached programs in place of its build stage, whose script has compiled them."""
        stage = self.folder / "etcd-stage"
        for minor in etcd_releases.IMAGE_MINORS:
            shutil.copytree(etcd_releases.programs(minor), stage / "etcd" / minor)
        return self.build("braid-etcd", ROOT / "packaging/etcd.Dockerfile", ROOT / "packaging", f"--build-context=build={stage}")

    def compile_etcd(self):
        """Builds `braid-etcd` with its build stage. This machine's Go, with its settings and caches, stands in for the image golang."""
        dockerfile = ROOT / "packaging/etcd.Dockerfile"
        go = json.loads(subprocess.run(["go", "env", "-json"], check=True, stdout=subprocess.PIPE).stdout)
        variables = [f"PATH={go['GOROOT']}/bin:/usr/local/bin:/usr/bin:/bin", *(f"{name}={go[name]}" for name in GO_SETTINGS)]
        container = self.output("from", "--pull-never", BASE)
        self.output("config", *(f"--env={variable}" for variable in variables), container)
        self.output("commit", "--quiet", "--rm", container, re.search(r"FROM (golang:\S+)", dockerfile.read_text())[1])
        volumes = [f"{path}:{path}:ro" for path in (go["GOROOT"], CERTIFICATES)]
        for cache in (go["GOCACHE"], go["GOMODCACHE"]):
            pathlib.Path(cache).mkdir(parents=True, exist_ok=True)
            volumes.append(f"{cache}:{cache}")
        return self.build("braid-etcd", dockerfile, ROOT / "packaging", *(f"--volume={volume}" for volume in volumes))

    def save(self, image, archive):
        """Writes a file for `docker load`."""
        self.output("push", "--quiet", image, f"docker-archive:{archive}:{image}:latest")

    def run(self, image, script, *options):
        """In network and PID namespaces of its own, because the broker listens on all addresses."""
        container = self.output("from", "--pull-never", image)
        run = shlex.join([*self.command, "run", "--isolation=chroot", f"--volume={HERE}:/mnt:ro", *options, container, "sh", "-exc", script])
        subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", f"ip link set lo up && {run}"], check=True,
                       stdin=subprocess.DEVNULL, timeout=RUN_SECONDS)
