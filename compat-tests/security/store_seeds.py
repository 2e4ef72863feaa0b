#!/usr/bin/env python3
"""Writes seeds for key_store_fuzz with openssl and, if it is installed, keytool.

usage: store_seeds.py SEEDS_FOLDER
"""

import pathlib
import shutil
import subprocess
import sys

PASSWORD = "password"  # as in broker/transport/key_store_fuzz.cc
FAST_PKCS12 = " ".join(f"-J-Dkeystore.pkcs12.{part}IterationCount=1" for part in ("keyPbe", "certPbe", "mac"))


def commands() -> list[str]:
    secret = f"-passout pass:{PASSWORD}"
    export = f"openssl pkcs12 -export -in certificate.pem -inkey key.pem -name own -iter 1 {secret}"
    lines = [
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=seed -keyout key.pem -out certificate.pem",
        f"openssl ec -in key.pem -aes128 {secret} -out traditional.pem",
        f"openssl pkcs8 -topk8 -in key.pem -iter 1 {secret} -out pbkdf2.pem",
        f"openssl pkcs8 -topk8 -in key.pem -scrypt -scrypt_N 2 -scrypt_r 1 {secret} -out scrypt.pem",
        f"{export} -out aes.p12",
        f"{export} -legacy -out rc2.p12",
        f"{export} -certpbe NONE -keypbe NONE -nomac -out plain.p12",
    ]
    if not shutil.which("keytool"):
        return lines
    for kind, options in (("JKS", ""), ("JCEKS", "-J-Djdk.jceks.iterationCount=10000"),
                          ("PKCS12", f"{FAST_PKCS12} -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE")):
        store = f"-noprompt -keystore keytool.{kind} -storetype {kind} -storepass {PASSWORD} {options}"
        lines += [f"keytool -genkeypair -alias own -keyalg EC -dname CN=seed -keypass {PASSWORD} {store}",
                  f"keytool -importcert -alias trusted -file certificate.pem {store}"]
    return lines


def write_seeds(folder: pathlib.Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for command in commands():
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True, stdin=subprocess.DEVNULL)


if __name__ == "__main__":
    write_seeds(pathlib.Path(sys.argv[1], "key_store_fuzz"))
