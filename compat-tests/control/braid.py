#!/usr/bin/env python3
"""Starts and stops Braid from a shell: `braid.py start DIR N PORT key=value…` and `braid.py stop DIR`."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from command_line import main
from harness.products import LAYOUT_ONLY, Braid

if __name__ == "__main__":
    main(Braid(defaults=LAYOUT_ONLY))
