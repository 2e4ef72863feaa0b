"""Runs the command, as `python3 -m braid_compat` or as a script, which is how `braid compat` starts it."""

import pathlib
import sys

if sys.version_info < (3, 9):  # noqa: UP036 (the packages run it with the system's Python)
    sys.exit("braid compat: it needs Python 3.9 or later as python3")

if not __package__:
    sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

from braid_compat.cli import main

sys.exit(main())
