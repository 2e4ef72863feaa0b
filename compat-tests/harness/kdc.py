"""MIT's KDC on the loopback interface. Its files and its clients' are in one folder, and its krb5.conf turns every DNS look-up off."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import uuid
from collections.abc import Mapping

from harness.server_process import HOST, TIMEOUT_SECONDS, ServerProcess, clean_environment, reserve_port

REALM = "SHOP.TEST"
BROKER = f"kafka/localhost@{REALM}"
KRB5_MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
PROFILE = """
[libdefaults]
  default_realm = {realm}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_uri_lookup = false
  dns_canonicalize_hostname = false
  rdns = false
  qualify_shortname = ""
  udp_preference_limit = 1
  default_ccache_name = FILE:{folder}/default.cache
  default_keytab_name = FILE:{folder}/default.keytab
  default_client_keytab_name = FILE:{folder}/default-client.keytab
[realms]
  {realm} = {{
    kdc = {address}
    kdc_listen = {address}
    kdc_tcp_listen = {address}
    database_name = {folder}/principals
    key_stash_file = {folder}/stash
    acl_file = {folder}/acl
    supported_enctypes = aes256-cts-hmac-sha1-96:normal
    max_life = {lifetime}s
    max_renewable_life = 1d
  }}
[logging]
  default = STDERR
"""


def keytab_login(keytab: pathlib.Path, principal: str) -> str:
    return f'{KRB5_MODULE} useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}";'


class Kdc(ServerProcess):
    """`with Kdc() as kdc:` points this process and its children at the realm. A change to `clock_offset` takes effect at the next start."""

    POLL_SECONDS = 0.005

    def __init__(self, lifetime_seconds: int = 36_000) -> None:
        self._temporary = tempfile.TemporaryDirectory(prefix="braid-kdc-")
        folder = pathlib.Path(self._temporary.name)
        super().__init__(folder, folder / "kdc.log")
        self.clock_offset = 0
        self.profile = folder / "krb5.conf"
        self.profile.write_text(PROFILE.format(realm=REALM, folder=folder, address=f"{HOST}:{reserve_port()}", lifetime=lifetime_seconds))
        self.variables = {"KRB5_CONFIG": str(self.profile), "KRB5_KDC_PROFILE": str(self.profile), "KRB5CCNAME": f"FILE:{folder}/default.cache",
                          "KRB5RCACHEDIR": str(folder / "absent")}  # the library's default replay cache then fails, as on a read-only root
        self._saved_environment = dict(os.environ)

    def command(self) -> list[str]:
        return [self._path_of("krb5kdc"), "-n", "-T", str(self.clock_offset)]

    def is_started(self) -> bool:
        return "commencing operation" in self.log()

    @staticmethod
    def _path_of(program: str) -> str:
        return shutil.which(program) or f"/usr/sbin/{program}"

    def tool(self, program: str, *arguments: object, text: str = "", variables: Mapping[str, str] | None = None) -> str:
        done = subprocess.run([self._path_of(program), *map(str, arguments)], input=text, capture_output=True, text=True, check=False,
                              timeout=TIMEOUT_SECONDS, env=clean_environment({**self.variables, **(variables or {})}))
        assert done.returncode == 0, f"{program}: {done.stdout}{done.stderr}"
        return done.stdout

    def keytab(self, *principals: str) -> pathlib.Path:
        """Creates the principals, or gives them new keys, and writes those to a new keytab."""
        path = self.directory / f"{uuid.uuid4().hex}.keytab"
        self.tool("kadmin.local", text="".join(f"addprinc -nokey +requires_preauth {name}\nktadd -k {path} {name}\n" for name in principals))
        assert path.exists()
        return path

    def kinit(self, keytab: pathlib.Path, principal: str, *options: str) -> pathlib.Path:
        """A new ticket cache."""
        cache = self.directory / f"{uuid.uuid4().hex}.cache"
        self.tool("kinit", "-k", "-t", keytab, "-c", cache, *options, principal)
        return cache

    def restart(self, clock_offset: int = 0) -> None:
        self.kill()
        self.clock_offset = clock_offset
        self.start()

    def __enter__(self) -> Kdc:
        os.environ.update(self.variables)
        self.tool("kdb5_util", "create", "-s", "-P", uuid.uuid4().hex)
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        for name in self.variables:
            del os.environ[name]
        os.environ.update({name: value for name, value in self._saved_environment.items() if name in self.variables})
        self._temporary.cleanup()
