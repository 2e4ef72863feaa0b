"""The .deb, the tarball, `cmake --install` and the container's entry script, used outside the checkout by a user other than root."""

import contextlib
import json
import os
import pathlib
import platform
import re
import shutil
import socket
import subprocess
import tempfile
import unittest

import debian_root
from harness import fetched
from harness.broker import PATIENCE_SECONDS, PROGRAM, SANITIZED, clean_environment, eventually, run
from harness.kdc import BROKER, Kdc, keytab_login

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(PROGRAM).resolve().parent
DOCKERFILE = (ROOT / "Dockerfile").read_text()
UNPRIVILEGED = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
FULL = bool(os.environ.get("BRAID_FULL"))
INSTALLED = ["bin/braid", "share/man/man1/braid.1", "share/braid/server.properties", "lib/systemd/system/braid.service",
             "lib/sysusers.d/braid.conf", "share/braid/monitoring/alerts.yml", "share/braid/monitoring/dashboard.json",
             "share/braid/chart/Chart.yaml", "share/braid/chart/templates/_shared.tpl", "share/braid/chart/monitoring/alerts.yml",
             "share/braid/braid_compat/__main__.py", "share/braid/braid_compat/reports/report.css",
             "share/bash-completion/completions/braid", "share/zsh/vendor-completions/_braid", "share/fish/vendor_completions.d/braid.fish"]


def output(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=5 * PATIENCE_SECONDS, **options).stdout


def version_of(text):
    return tuple(map(int, text.split(".")))


def printed_setting(printed, setting):
    """KEY=VALUE as --print-config reports it, for the key of `setting`."""
    key = setting.partition("=")[0]
    return key + "=" + dict(line.split("\t")[:2] for line in printed.splitlines())[key]


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-")))
        cls.folder.chmod(0o755)
        output("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", cls.folder)
        cls.deb, = cls.folder.glob("*.deb")
        cls.root = cls.folder / "deb"
        output("dpkg-deb", "--raw-extract", cls.deb, cls.root)
        cls.tarball = cls.folder / "tarball"
        cls.tarball.mkdir()
        output("tar", "-xf", *cls.folder.glob("*.tar.gz"), "-C", cls.tarball, "--strip-components=1")
        for source, name in re.findall(r"(?m)^COPY (packaging/\S+) /etc/kafka/docker/(\w+)$", DOCKERFILE):
            output("install", ROOT / source, cls.folder / name)
        cls.entry = cls.folder / "run"

    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.work.chmod(0o777)
        self.environment = clean_environment({"PATH": f"{self.root}/usr/bin:/usr/bin:/bin", "TMPDIR": str(self.work)})

    @contextlib.contextmanager
    def serving(self, *command, user=UNPRIVILEGED, **variables):
        """Starts the broker as systemd would, yields its Kafka and HTTP addresses, and expects a clean shutdown. None unsets a variable."""
        log, notify = self.work / "log", self.work / "notify"
        environment = {**self.environment, "NOTIFY_SOCKET": str(notify), "KAFKA_LOG_DIRS": str(self.work / "data"),
                       "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0", "KAFKA_HTTP_LISTENER": "127.0.0.1:0", **variables}
        environment = {name: value for name, value in environment.items() if value is not None}
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, log.open("w") as errors:
            systemd.bind(str(notify))
            systemd.settimeout(PATIENCE_SECONDS)
            notify.chmod(0o777)
            process = self.enterContext(subprocess.Popen(command, cwd="/", env=environment, stderr=errors, **user))
            self.addCleanup(process.kill)
            self.assertEqual(systemd.recv(100), b"READY=1")
            yield eventually(lambda: re.search(r"connect to ([\d.:]+).*?http://([\d.:]+)", log.read_text(), re.DOTALL), "the addresses").groups()
            process.terminate()
            self.assertEqual(systemd.recv(100), b"STOPPING=1")
            self.assertEqual(process.wait(PATIENCE_SECONDS), 0)

    def expect_round_trip(self, *command):
        with self.serving(*command) as (address, http):
            output("kcat", "-b", address, "-P", "-t", "greetings", input="hello\n")
            self.assertEqual(output("kcat", "-b", address, "-C", "-t", "greetings", "-e", "-q"), "hello\n")
            self.assertEqual(output("braid", "health", env={**self.environment, "KAFKA_HTTP_LISTENER": http}), "ready\n")

    def expect_installed(self, prefix):
        self.assertEqual([name for name in INSTALLED if not (prefix / name).is_file()], [])
        searched = re.findall(r"R(?:UN)?PATH\).*\[(.*)\]", output("readelf", "--dynamic", prefix / "bin/braid"))
        self.assertEqual(searched, ["$ORIGIN/../lib/braid"] if (prefix / "lib/braid").exists() else [])
        self.expect_round_trip(prefix / "bin/braid", "serve", prefix / "share/braid/server.properties")
        summary = output(prefix / "bin/braid", "compat", "--only", "members cooperate", "--only", "every codec*", "--out", self.work / "compat",
                         env=self.environment)
        self.assertRegex(summary, r"1 of its \d+ scenarios passed.* in 1 of the 1 scenarios")

    def test_the_deb_serves_and_declares_its_libraries_and_configuration(self):
        self.expect_installed(self.root / "usr")
        self.assertLessEqual({"libzstd1", "ca-certificates"}, set(re.split(r"[,\s]+", output("dpkg-deb", "--field", self.deb, "Depends"))))
        self.assertEqual({path.name for path in self.root.rglob("*.so*")}, {path.name for path in BUILD.glob("gcc_runtime_libraries/*")})
        config = (self.root / "DEBIAN/conffiles").read_text().strip()
        self.assertTrue((self.root / config.lstrip("/")).is_file())
        self.assertIn(f"ExecStart=braid serve {config}\n", (self.root / "usr/lib/systemd/system/braid.service").read_text())

    def test_the_tarball_serves(self):
        self.expect_installed(self.tarball)

    def bare_root(self):
        """A root with only glibc's libraries and the tarball, and the command that runs its braid as nobody. It shares self.work."""
        if not debian_root.can_mount():
            self.skipTest("chroot needs root")
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        root.chmod(0o755)
        for path in map(pathlib.Path, output("dpkg-query", "--listfiles", f"libc6:{output('dpkg', '--print-architecture').strip()}").splitlines()):
            if path.is_file() and ".so." in path.name:
                for prefix in (root, root / "usr"):  # /lib may be a link to /usr/lib
                    output("install", "-D", path, prefix / str(path).removeprefix("/usr").lstrip("/"))
        shutil.copytree(self.tarball, root / "opt/braid")
        for folder in ("dev", "proc", self.work.relative_to("/")):
            (root / folder).mkdir(parents=True)
        enter = " && ".join([debian_root.MOUNT_KERNEL_FILES, f'mount --bind {self.work} "$0{self.work}"',
                             f'exec {shutil.which("chroot")} --userspec=65534:65534 "$0" "$@"'])
        return root, ["unshare", "--mount", "sh", "-c", enter, root, "/opt/braid/bin/braid"]

    def test_the_tarball_needs_only_glibc(self):
        _, braid = self.bare_root()
        with self.serving(*braid, "serve", "/opt/braid/share/braid/server.properties", user={}) as (address, http):
            output(ROOT / "compat-tests/installation/view_round_trip.sh", address, *braid, env=self.environment)
            self.assertEqual(output(*braid, "health", "--address", http, env=self.environment), "ready\n")

    def skip_on_a_later_glibc(self):
        if version_of(platform.libc_ver()[1]) > (2, 36) or SANITIZED:
            self.skipTest("only a tarball that is built on glibc 2.36 or earlier, without sanitizers, runs on 2.34")

    def test_no_file_of_the_tarball_requires_a_later_glibc_than_2_34(self):
        self.skip_on_a_later_glibc()
        files = [self.tarball / "bin/braid", *(self.tarball / "lib/braid").rglob("*.so*")]
        self.assertGreater(len(files), 20)
        for file in files:
            with self.subTest(file.name):
                # This lists the versions of the symbols, and those that the loader checks first. A named one, such as GLIBC_ABI_DT_RELR, is later.
                listing = output("objdump", "--private-headers", "--dynamic-syms", file).partition("Version References")[2]
                required = set(re.findall(r"\bGLIBC_([\w.]+)", listing))
                self.assertEqual([each for each in required if not each[0].isdigit() or version_of(each) > (2, 34)], [])

    @unittest.skipUnless(FULL and platform.machine() == "x86_64", "./dev full downloads glibc 2.34 for x86-64")
    def test_the_tarball_runs_on_a_real_glibc_2_34(self):
        self.skip_on_a_later_glibc()
        try:
            glibc = fetched.conda_prefix("sysroot_linux-64=2.34") / "x86_64-conda-linux-gnu/sysroot/lib64"
        except fetched.NotRun as reason:
            self.skipTest(str(reason))
        root, braid = self.bare_root()
        for folder in ("lib", "lib64", "usr"):
            shutil.rmtree(root / folder)
        shutil.copytree(glibc, root / "lib64")
        self.assertIn("version 2.34", output("chroot", root, "/lib64/libc.so.6"))
        with self.serving(*braid, "serve", "/opt/braid/share/braid/server.properties", user={}) as (address, _):
            output(ROOT / "compat-tests/installation/view_round_trip.sh", address, *braid, env=self.environment)
        # CLI11 throws for an unknown option, and unwinding must not need _dl_find_object of glibc 2.35.
        ended = subprocess.run([*braid, "serve", "--no-such-option"], env=self.environment, capture_output=True, text=True, check=False)
        self.assertEqual(ended.returncode, 2, ended.stderr)

    def test_each_package_has_its_checksum(self):
        checked = output("sha256sum", "--check", "--strict", *self.folder.glob("*.sha256"), cwd=self.folder)
        self.assertCountEqual(checked.splitlines(), [f"{package.name}: OK" for package in (self.deb, *self.folder.glob("*.tar.gz"))])

    def test_the_tarball_logs_in_with_kerberos_on_a_bare_root(self):
        root, braid = self.bare_root()
        kdc = self.enterContext(Kdc())
        keytab, profile, client = self.work / "keytab", self.work / "krb5.conf", self.work / "client.properties"
        output("install", "-m", "644", kdc.keytab(BROKER.replace("localhost", "127.0.0.1")), keytab)
        output("install", "-m", "644", kdc.profile, profile)
        login = keytab_login(keytab, "kafka/127.0.0.1")
        client.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.jaas.config={login}\n")
        self.environment["KRB5_CONFIG"] = str(profile)
        with self.serving(*braid, "serve", user={}, KAFKA_LISTENERS="SASL_PLAINTEXT://127.0.0.1:0", KAFKA_SASL_JAAS_CONFIG=login) as (address, _):
            command = [*braid, "topic", "list", "--bootstrap-server", address, "--command-config", client]
            output(*command, env=self.environment)
            (root / "opt/braid/lib/braid/libgssapi_krb5.so.2").unlink()
            ended = subprocess.run(command, env=self.environment, capture_output=True, text=True, check=False, timeout=PATIENCE_SECONDS)
            self.assertIn("Kerberos needs MIT's libraries", ended.stderr)
        self.assertEqual(output("dpkg-deb", "--field", self.deb, "Recommends"), "libgssapi-krb5-2\n")

    def test_the_tarball_opens_an_rc2_key_store_and_finds_the_ca_certificates_of_other_distributions(self):
        root, braid = self.bare_root()
        certificate, key, store, client = (self.work / name for name in ("broker.pem", "broker.key", "broker.p12", "client.properties"))
        output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=broker",
               "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key)
        output("openssl", "pkcs12", "-export", "-legacy", "-in", certificate, "-inkey", key, "-out", store, "-passout", "pass:secret")
        store.chmod(0o644)
        client.write_text("security.protocol=SSL\n")
        settings = {"KAFKA_LISTENERS": "SSL://127.0.0.1:0", "KAFKA_SSL_KEYSTORE_TYPE": "PKCS12", "KAFKA_SSL_KEYSTORE_LOCATION": str(store),
                    "KAFKA_SSL_KEYSTORE_PASSWORD": "secret"}
        # This machine's own settings would replace the paths under test.
        self.environment = {name: value for name, value in self.environment.items() if not name.startswith(("SSL_CERT_", "OPENSSL_"))}
        with self.serving(*braid, "serve", user={}, **settings) as (address, _):
            def connect():
                return subprocess.run([*braid, "topic", "list", "--bootstrap-server", address, "--command-config", client], env=self.environment,
                                      capture_output=True, text=True, check=False, timeout=2 * PATIENCE_SECONDS)

            self.assertIn("certificate", connect().stderr)
            for bundle in (root / "etc/pki/tls/certs/ca-bundle.crt", root / "etc/ssl/ca-bundle.pem", root / "etc/ssl/certs/ca-certificates.crt"):
                output("install", "-D", "-m", "644", certificate, bundle)
                ended = connect()
                self.assertEqual(ended.returncode, 0, f"{bundle}: {ended.stderr}")
                bundle.unlink()

    def test_the_tarball_has_the_licence_of_every_library_and_leaves_out_glibc(self):
        libraries, licenses = self.tarball / "lib/braid", self.tarball / "share/doc/braid/third-party"
        listed = dict(re.findall(r"(?m)^\| (\S+\.so\S*) \|.*\]\((.*)\) \|$", (licenses / "README.md").read_text()))
        self.assertEqual(set(listed), {str(path.relative_to(libraries)) for path in libraries.rglob("*") if path.is_file()})
        self.assertEqual(listed.keys() & {"libstdc++.so.6", "libc.so.6", "libm.so.6"}, {"libstdc++.so.6"})
        for name in listed.values():
            self.assertRegex((licenses / name).read_text(errors="replace"), "(?i)copyright")
        self.assertIn("Apache License", (licenses / "common-licenses/Apache-2.0").read_text())

    def test_the_manuals_have_no_dead_links(self):
        for manual in (self.tarball / "share/doc/braid", self.root / "usr/share/doc/braid"):
            links = [(page, target) for page in manual.rglob("*.md") for target in re.findall(r"\]\(([^)#:\s]+)[#)]", page.read_text())]
            self.assertGreater(len(links), 100)
            self.assertEqual([(page.name, target) for page, target in links if not (page.parent / target).exists()], [])

    def test_the_first_pages_start_the_installed_program(self):
        for manual in (self.tarball / "share/doc/braid", self.root / "usr/share/doc/braid"):
            for page in ("README.md", "docs/guides/quick_start.md"):
                self.assertEqual(re.findall(r"```sh\n(.*)", (manual / page).read_text())[0], "braid serve --dev", page)

    def test_the_manuals_include_their_website(self):
        for manual in (self.tarball / "share/doc/braid", self.root / "usr/share/doc/braid"):
            site = manual / "html"
            self.assertEqual(len(list(site.glob("docs/**/*.html"))), len(list(manual.glob("docs/**/*.md"))))
            self.assertIn("braid serve --dev\n", (site / "index.html").read_text())
            self.assertIn("docs/guides/quick_start.html", (site / "search_index.js").read_text())
            self.assertEqual([path for path in (site, *site.rglob("*")) if path.is_symlink() or not path.stat().st_mode & 0o004], [])

    def test_the_version_names_the_release_and_the_format_version(self):
        release = output("dpkg-deb", "--field", self.deb, "Version").strip()
        documented, = re.findall(r"format version of the data directory, (\d+)", (ROOT / "docs/internals/formats/commit_log.md").read_text())
        self.assertRegex(run("--version").stdout, rf"^braid {release} \(commit \w+\), format version {documented}\n$")

    def test_cmake_install_serves(self):
        output("cmake", "--install", BUILD, "--prefix", self.work)
        self.expect_installed(self.work)

    def test_the_container_entry_script_serves(self):
        self.expect_round_trip(self.entry)

    def in_container(self, mounted_text, **variables):
        """The image's variables, a mounted configuration file, and no temporary directory."""
        mounted = self.work / "server.properties"
        mounted.write_text(mounted_text)
        return {**dict(re.findall(r"(?m)^ENV (\w+)=(.*)$", DOCKERFILE)), "BRAID_CONFIG": str(mounted), "TMPDIR": "/no/such/folder", **variables}

    def test_the_container_entry_script_combines_defaults_file_and_variables(self):
        local = "http.listener=127.0.0.1:1234"
        for text, variables, expected in (
                ("num.partitions=5\nnode.id=3\n", {"KAFKA_NODE_ID": "4"},
                 ["log.dir=/var/lib/kafka/data", "http.listener=0.0.0.0:9404", "num.partitions=5", "node.id=4"]),
                (f"{local}\nlog.dir=/data", {}, [local, "log.dir=/data"]),
                (f"\N{BYTE ORDER MARK}{local}\n", {}, [local]),
                ("http.listener=\n", {}, ["http.listener="]),
                (f"{local}\n", {"KAFKA_HTTP_LISTENER": "127.0.0.1:5678"}, ["http.listener=127.0.0.1:5678"]),
                ("", {"KAFKA_CFG_HTTP_LISTENER": "127.0.0.1:5678"}, ["http.listener=127.0.0.1:5678"])):
            with self.subTest(text=text, variables=variables):
                config = output(self.entry, "--print-config", env={**self.environment, **self.in_container(text, **variables)})
                self.assertEqual([printed_setting(config, line) for line in expected], expected)

    def test_the_container_health_check_follows_the_mounted_file(self):
        def check(address):
            return subprocess.run(self.folder / "health", env={**self.environment, **self.in_container(f"http.listener={address}\n")}, check=False,
                                  stdout=subprocess.PIPE, text=True, timeout=PATIENCE_SECONDS, **UNPRIVILEGED)

        with self.serving(self.entry, **self.in_container("http.listener=127.0.0.1:0\n", KAFKA_HTTP_LISTENER=None)) as (_, http):
            files = sorted(self.work.iterdir())
            self.assertEqual(check(http).stdout, "ready\n")
            self.assertEqual(sorted(self.work.iterdir()), files, "it runs every few seconds, so it must leave no files")
            self.assertEqual(check("").returncode, 1)
        self.assertEqual(check(http).returncode, 1)

    def test_the_sample_configuration_shows_the_real_defaults(self):
        defaults = run("serve", "--print-config").stdout
        shown = re.findall(r"(?m)^#(\S+=.*)", (ROOT / "packaging/server.properties").read_text())
        self.assertGreater(len(shown), 3)
        for line in shown:
            self.assertEqual(printed_setting(defaults, line), line)

    def test_the_man_page_describes_every_command(self):
        commands = re.findall(r"(?m)^  ([a-z]+) ", run("--help").stdout.lower().partition("subcommands:")[2])
        self.assertIn("serve", commands)
        for command in commands:
            self.assertIn(command, re.findall(r"(?m)^\.TP\n\.BI? (\S+)", (ROOT / "packaging/braid.1").read_text()))


class Health(unittest.TestCase):
    def test_the_container_is_healthy_if_only_its_disk_is_full(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        for name, target in (("braid", pathlib.Path(PROGRAM).resolve()), ("run", ROOT / "packaging/docker-run"), ("health", ROOT / "packaging/docker-health")):
            (folder / name).symlink_to(target)
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(PATIENCE_SECONDS)
        environment = clean_environment({"PATH": f"{folder}:/usr/bin:/bin", "TMPDIR": "/no/such/folder", "BRAID_CONFIG": "/dev/null",
                                         "KAFKA_HTTP_LISTENER": f"127.0.0.1:{server.getsockname()[1]}"})
        full = ["the disk is full"]
        for reasons, code in (([], 0), (full, 0), (["the broker is fenced", *full], 1), (["replicas are catching up"], 1)):
            status = "503 Unavailable" if reasons else "200 OK"
            body = json.dumps({"ready": not reasons, "reasons": reasons, "warnings": full}, separators=(",", ":"))
            with subprocess.Popen(["sh", folder / "health"], env=environment, stdout=subprocess.PIPE, text=True) as check, server.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
                self.assertIn((reasons or full)[0], check.communicate(timeout=PATIENCE_SECONDS)[0])
                self.assertEqual(check.returncode, code)

    def reason(self, server, timeout_ms):
        result = run("health", "--address", f"127.0.0.1:{server.getsockname()[1]}", "--timeout-ms", str(timeout_ms), "--format", "json")
        self.assertEqual((result.returncode, json.loads(result.stdout)["ready"]), (10, False))
        return json.loads(result.stdout)["reason"]

    def test_a_closed_or_silent_port_is_not_ready(self):
        with socket.socket() as server:
            server.bind(("127.0.0.1", 0))
            self.assertIn("refused", self.reason(server, 30_000))
            server.listen()
            self.assertIn("timed out", self.reason(server, 100))

    def test_a_malformed_address_is_a_usage_error(self):
        result = run("health", "--address", "9404")
        self.assertEqual((result.returncode, result.stderr), (2, "braid health: the address must be HOST:PORT, not 9404\n"))


if __name__ == "__main__":
    unittest.main()
