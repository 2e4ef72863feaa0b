"""Creates build/python, the virtual environment in which the tests and benchmarks run, unless it is up to date."""

import fcntl
import pathlib
import shutil
import subprocess
import sys

from harness import fetched

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "build/python"
REQUIREMENTS = ROOT / "compat-tests/requirements.txt"
INSTALL_SECONDS = 900


def create(version: str) -> None:
    try:
        interpreter = shutil.which(f"python{version}") or str(fetched.conda_prefix(f"python={version}") / "bin/python3")
    except fetched.NotRun as reason:
        sys.exit(f"the tests need python{version}, as .python-version says, and it is not on the PATH: {reason}")
    print(f"installing {REQUIREMENTS.relative_to(ROOT)} into {FOLDER.relative_to(ROOT)}", file=sys.stderr)
    for command in ([interpreter, "-m", "venv", "--clear", FOLDER],
                    [FOLDER / "bin/pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:", "-r", REQUIREMENTS]):
        if subprocess.run(command, cwd=ROOT, stdout=sys.stderr, timeout=INSTALL_SECONDS, check=False).returncode != 0:
            sys.exit(f"cannot create {FOLDER}")


def main() -> None:
    version = (ROOT / ".python-version").read_text().strip()
    wanted, stamp = f"{version}\n{REQUIREMENTS.read_text()}", FOLDER / "installed"
    FOLDER.parent.mkdir(exist_ok=True)
    with FOLDER.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not ((FOLDER / "bin/python3").exists() and stamp.exists() and stamp.read_text() == wanted):
            create(version)
            stamp.write_text(wanted)


if __name__ == "__main__":
    main()
