"""S3 servers on the loopback interface, each with one empty bucket. A constructor raises fetched.NotRun if its program cannot be had."""

import os
import pathlib
import re
import socket
import subprocess

from harness import compile_jobs, fetched
from harness.server_process import HOST, TIMEOUT_SECONDS, ServerProcess, reserve_port

BUCKET = "braid"
REGION = "eu-test-1"
ACCESS_KEY = "GK" + "0123456789ab" * 2  # Garage prescribes the form of both
SECRET_KEY = "5ec2e7" * 10 + "5ec2"
VERSITYGW_GO = (1, 25)


def versitygw_program() -> pathlib.Path:
    """Compiles it the first time. Optimisation is off, except in the standard library, which the clients in Go have compiled already."""
    source = fetched.HERE / "go/versitygw"
    with fetched.folder("versitygw", source / "main.go", source / "go.sum") as (place, stale):
        if stale:
            fetched.needs("go")
            local = {"GOTOOLCHAIN": "local"}
            version = subprocess.run(["go", "env", "GOVERSION"], capture_output=True, text=True, check=False, env={**os.environ, **local}).stdout.strip()
            if tuple(map(int, re.findall(r"\d+", version)[:2])) < VERSITYGW_GO:
                raise fetched.NotRun(f"versitygw needs Go {VERSITYGW_GO[0]}.{VERSITYGW_GO[1]}, but this is {version}")
            fetched.run(["go", "mod", "download"], environment=local, cwd=source)
            subprocess.run(["go", "build", "-gcflags=github.com/...=-N -l -dwarf=false", "-ldflags=-s -w", "-o", place / "versitygw", "."], cwd=source,
                           env={**os.environ, **compile_jobs.environment(), **local, "GOGC": "400"}, stdin=subprocess.DEVNULL,
                           timeout=fetched.COMPILE_SECONDS, check=True)
    return pathlib.Path(place, "versitygw")


def conda_program(package: str, name: str) -> pathlib.Path:
    return fetched.conda_prefix(package) / "bin" / name


def broker_settings(endpoint: str, prefix: str = "tiered") -> dict[str, str]:
    return {"remote.storage.url": f"s3://{BUCKET}/{prefix}", "remote.storage.s3.endpoint": endpoint, "remote.storage.s3.region": REGION,
            "remote.storage.s3.access.key.id": ACCESS_KEY, "remote.storage.s3.secret.access.key": SECRET_KEY}


class S3Server(ServerProcess):
    """`directory` must not exist yet. Pass `url` to broker_settings()."""

    def __init__(self, directory: pathlib.Path, program: pathlib.Path) -> None:
        super().__init__(directory)
        self.program, self.port = str(program), reserve_port()
        self.url = f"http://{HOST}:{self.port}"
        directory.mkdir()
        self.environment["HOME"] = str(directory)

    def is_started(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex((HOST, self.port)) == 0


class Versitygw(S3Server):
    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory, versitygw_program())
        (directory / "data" / BUCKET).mkdir(parents=True)
        try:
            os.setxattr(directory, "user.test", b"1")
        except OSError as error:
            raise fetched.NotRun(f"versitygw needs a file system with extended attributes: {error}") from None

    def command(self) -> list[str]:
        return [self.program, f"{HOST}:{self.port}", REGION, ACCESS_KEY, SECRET_KEY, str(self.directory / "data")]


class Minio(S3Server):
    """Its defaults would check for updates, and serve a console on all interfaces."""

    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory, conda_program("minio-server", "minio"))
        (directory / "data" / BUCKET).mkdir(parents=True)
        self.environment.update(MINIO_ROOT_USER=ACCESS_KEY, MINIO_ROOT_PASSWORD=SECRET_KEY, MINIO_SITE_REGION=REGION,
                                MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")

    def command(self) -> list[str]:
        return [self.program, "server", str(self.directory / "data"), "--address", f"{HOST}:{self.port}"]

    def is_started(self) -> bool:
        return "API: http" in self.log()


class Garage(S3Server):
    """It has no peers, discovery, admin port or trace sink unless its configuration names them."""

    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory, conda_program("garage", "garage"))
        self._is_set_up = False
        self._config = directory / "garage.toml"
        rpc = f"{HOST}:{reserve_port()}"
        self._config.write_text(f'metadata_dir = "{directory}/meta"\ndata_dir = "{directory}/data"\ndb_engine = "sqlite"\nreplication_factor = 1\n'
                                f'rpc_bind_addr = "{rpc}"\nrpc_public_addr = "{rpc}"\nrpc_secret = "{"ab" * 32}"\n'
                                f'[s3_api]\napi_bind_addr = "{HOST}:{self.port}"\ns3_region = "{REGION}"\n')

    def command(self) -> list[str]:
        return [self.program, "-c", str(self._config), "server"]

    def await_start(self) -> None:
        super().await_start()
        if self._is_set_up:
            return
        self._garage("layout", "assign", "-z", "test", "-c", "1G", self._garage("node", "id", "-q").split("@")[0])
        self._garage("layout", "apply", "--version", "1")
        self._garage("bucket", "create", BUCKET)
        self._garage("key", "import", "--yes", ACCESS_KEY, SECRET_KEY)
        self._garage("bucket", "allow", "--read", "--write", BUCKET, "--key", ACCESS_KEY)
        self._is_set_up = True

    def _garage(self, *arguments: str) -> str:
        return subprocess.run([self.program, "-c", str(self._config), *arguments], check=True, capture_output=True, text=True, timeout=TIMEOUT_SECONDS).stdout
