"""Power cuts of a real ext4: its image is copied under load and mounted again.

This proves that the store recovers after losing the page cache and uncommitted file system metadata. It does not detect a missing
fdatasync of the log, because direct writes reach the image without one; sync_order_test.py checks that.

Exit code 77, not run: where images can't be mounted.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness.disks import mounted
from harness.server_process import pause_process
from judge import FULL, Load, check, missing, new_random

CUTS = 30 if FULL else 4
SECONDS_MAX = 2.0 if FULL else 0.8
IMAGE_BYTES = 192 << 20
NOT_RUN = 77
CONTROLS_MAX = 10


def cut_once(folder, chance, mode, journal, seconds_max=SECONDS_MAX):
    """Loads a store on a new image, cuts the power; what was acknowledged by then, and what is found."""
    image, copy = folder / "a.img", folder / "b.img"
    # A mount namespace of another test may keep the last cut's file systems alive, and mount would reuse their loop devices for the same files.
    for previous in (image, copy):
        previous.unlink(missing_ok=True)
    with open(image, "wb") as file:
        file.truncate(IMAGE_BYTES)
    subprocess.run(["mkfs.ext4", "-q", "-F", image], check=True)
    with mounted(image, folder / "a", f"loop,data={journal}") as place:
        load = Load(str(place), chance.randrange(2**32), mode)
        try:
            load.run_for(chance.uniform(0.05, seconds_max))
        finally:
            pause_process(load.process)
            # What it said before it stopped is read to the end once it is dead: it says nothing more in between.
            subprocess.run(["cp", "--sparse=always", image, copy], check=True)
            acked = load.kill()
    with mounted(copy, folder / "b") as place:
        return acked, check(str(place)), load.acknowledgements


def loses_the_page_cache(folder, chance):
    """The control: with buffered log writes and no fsync of them, acknowledged records must be missing from a store that opens."""
    for _ in range(CONTROLS_MAX):
        acked, found, _ = cut_once(folder, chance, "unsynced", "ordered", seconds_max=0.1)  # before the kernel starts write-back
        if missing(acked, found):
            return True
    return False


def main():
    if os.geteuid() != 0 or not shutil.which("mkfs.ext4") or not shutil.which("mount"):
        print("not root, or no mkfs.ext4")
        return NOT_RUN
    chance = new_random()
    acknowledgements = 0
    shared = pathlib.Path("/dev/shm")
    with tempfile.TemporaryDirectory(prefix="braid-cut-", dir=shared if shared.is_dir() else None) as name:
        folder = pathlib.Path(name)
        try:
            for cut in range(CUTS):
                mode = "async" if cut % 4 == 3 else "sync"
                acked, found, count = cut_once(folder, chance, mode, "writeback" if cut % 2 else "ordered")
                acknowledgements += count
                # Of async mode a suffix may be lost: every partition is contiguous and every byte right, which check() saw.
                lost = missing(acked, found) if mode == "sync" else ""
                if lost:
                    print(f"cut {cut}: {lost}")
                    return 1
            if not loses_the_page_cache(folder, chance):
                print("the control lost nothing: copying the image does not drop the page cache")
                return 1
        except unittest.SkipTest as why:
            print(f"not run: {why}")
            return NOT_RUN
    print(f"{CUTS} cuts, {acknowledgements} acknowledgements, nothing lost")
    return 0 if acknowledgements >= CUTS else 1


if __name__ == "__main__":
    sys.exit(main())
