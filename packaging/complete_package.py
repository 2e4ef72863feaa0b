"""Completes the files that CPack has staged, before it packs them.

usage: complete_package.py DEB|TGZ STAGING_DIRECTORY GCC_VERSION

In both packages, the instructions for a checkout are replaced, and links from the manual to the source tree become plain text. Both get
the manual as a website too. The tarball also gets every shared library that the program loads, except glibc, with their licences.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import glibc_versions

LIBRARIES = "lib/braid"  # broker/runtime/bundled_openssl.cc looks for the providers below it
MANUAL = "share/doc/braid"
BUILD_SITE = pathlib.Path(__file__).resolve().parents[1] / "tools/dev/website/build_site.py"
LINK = re.compile(r"(?<!!)\[([^][]*)\]\(([^)#:\s]+)(?:#[^)]*)?\)")
CHECKOUT_INSTRUCTIONS = re.compile(r"<!-- In a checkout: begin -->.*?<!-- In a checkout: end -->", re.DOTALL)
PACKAGE_INSTRUCTIONS = """```sh
braid serve --dev
```

This starts a throwaway broker on 127.0.0.1:9092, which does not wait for fsyncs and removes its data on exit. With the tarball, first add its `bin`
directory to your `PATH`. Continue in a second terminal."""
COMMON_LICENSES = pathlib.Path("/usr/share/common-licenses")
GLIBC_OLDEST = (2, 34)  # of RHEL 9 and Amazon Linux 2023


def output(*command: str | pathlib.Path) -> str:
    try:
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"cannot complete the package: {error}")


def replace_checkout_instructions(page: pathlib.Path) -> None:
    page.write_text(CHECKOUT_INSTRUCTIONS.sub(PACKAGE_INSTRUCTIONS, page.read_text(encoding="utf-8")), encoding="utf-8")


def unlink_source_files(manual: pathlib.Path, page: pathlib.Path) -> None:
    def replacement(link: re.Match[str]) -> str:
        target = pathlib.Path(os.path.normpath(page.parent / link[2]))
        if target.exists():
            return link[0]
        path = f"`{os.path.relpath(target, manual)}`"
        return f"{path} in the source tree" if link[1].strip("`") in path else f"{link[1]} ({path} in the source tree)"

    page.write_text(LINK.sub(replacement, page.read_text(encoding="utf-8")), encoding="utf-8")


def loaded_libraries(binary: pathlib.Path) -> dict[str, pathlib.Path]:
    """Direct and indirect dependencies, by the name that the loader asks for."""
    listing = output("ldd", binary)
    if missing := re.findall(r"(\S+) => not found", listing):
        sys.exit(f"cannot complete the package: {binary} needs {', '.join(missing)}, which is not installed")
    return {name: pathlib.Path(path) for name, path in re.findall(r"(?m)^\s*([^/\s]+) => (/.*) \(0x", listing)}


def owners(files: list[pathlib.Path]) -> dict[pathlib.Path, str]:
    """The Debian package of each file. Where /lib is a link to /usr/lib, dpkg knows a file under only one of its two paths."""
    real = {file: file.resolve() for file in files}
    listing = output("dpkg-query", "--search", *(f"*/{path.parent.name}/{path.name}" for path in real.values()))
    known = {pathlib.Path(path).resolve(): package for package, path in re.findall(r"(?m)^([^\s,]+): (/.*)$", listing)}
    if unknown := [str(path) for path in real.values() if path not in known]:
        sys.exit(f"cannot complete the package: no Debian package provides a licence for {', '.join(unknown)}")
    return {file: known[path] for file, path in real.items()}


def files_to_bundle(program: pathlib.Path) -> dict[str, pathlib.Path]:
    """By path below LIBRARIES. It still includes glibc."""
    files = loaded_libraries(program)
    crypto, = (path for name, path in files.items() if name.startswith("libcrypto.so"))
    # OpenSSL loads this provider at run time, for key stores that use RC2.
    legacy = crypto.parent / "ossl-modules/legacy.so"
    # The program loads this library if Kerberos is configured. The system's copy may need a newer OpenSSL than the bundled one.
    gssapi = crypto.parent / "libgssapi_krb5.so.2"
    return {**files, **loaded_libraries(legacy), "ossl-modules/legacy.so": legacy, **loaded_libraries(gssapi), gssapi.name: gssapi}


def write_licenses(folder: pathlib.Path, package_by_file: dict[str, str], gcc_runtime: list[str], gcc_version: str) -> None:
    (folder / "common-licenses").mkdir(parents=True)
    rows = [f"| {file} | GCC {gcc_version}, not from Debian | [copyright.gcc](../copyright.gcc) |\n" for file in gcc_runtime]
    for file, package in sorted(package_by_file.items()):
        name = package.partition(":")[0]
        copyright_file = pathlib.Path(shutil.copyfile(f"/usr/share/doc/{name}/copyright", folder / f"{name}.copyright"))
        for cited in re.findall(rb"common-licenses/([\w.+-]*\w)", copyright_file.read_bytes()):
            if (text := COMMON_LICENSES / cited.decode()).is_file():
                shutil.copyfile(text, folder / "common-licenses" / text.name)
        source = output("dpkg-query", "--show", "--showformat=${source:Package} ${source:Version}", package)
        rows.append(f"| {file} | {source} | [{copyright_file.name}]({copyright_file.name}) |\n")
    (folder / "README.md").write_text(
        f"# Bundled libraries\n\nThe files in `{LIBRARIES}` are copies from these packages; `apt-get source NAME=VERSION` downloads their\n"
        "source code. The texts that the licences cite from `/usr/share/common-licenses` are in [common-licenses](common-licenses).\n"
        "\n| file | source package | licence |\n| --- | --- | --- |\n" + "".join(rows), encoding="utf-8")


def bundle_libraries(prefix: pathlib.Path, gcc_version: str) -> None:
    program = prefix / "bin/braid"
    gcc_runtime = sorted(path.name for path in (prefix / LIBRARIES).glob("*"))  # CMake has installed it, unless it is the system's
    files = {name: path for name, path in files_to_bundle(program).items() if name not in gcc_runtime}
    packages = owners(list(files.values()))
    bundled = {name: packages[path] for name, path in files.items() if packages[path].partition(":")[0] != "libc6"}
    for name in bundled:
        copy = prefix / LIBRARIES / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(files[name], copy)
    # Unlike RUNPATH, RPATH also applies to the dependencies of the libraries, so these need no path of their own.
    output("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", program)
    write_licenses(prefix / MANUAL / "third-party", bundled, gcc_runtime, gcc_version)
    needed = max(version for file in (program, *(prefix / LIBRARIES).rglob("*.so*")) for version in glibc_versions.imported_symbols(file).values())
    print(f"The tarball needs glibc {'.'.join(map(str, needed))} or later.")


def main(generator: str, staging: str, gcc_version: str) -> None:
    manual, = pathlib.Path(staging).glob(f"**/{MANUAL}")
    for page in manual.rglob("*.md"):
        replace_checkout_instructions(page)
        unlink_source_files(manual, page)
    output(sys.executable, "-B", BUILD_SITE, "--root", manual, "--out", manual / "html")
    if generator == "TGZ":
        bundle_libraries(manual.parents[2], gcc_version)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
