"""A machine that does something wrong when a test says so: a library that is preloaded into the broker."""

import os
import pathlib
import tempfile
import unittest

from harness.broker import SANITIZED


class Faults:
    """`with Faults() as faults:`; each is a file that faulty_machine.cc looks for."""

    def __init__(self):
        self.library = os.environ.get("BRAID_FAULTY_MACHINE")
        if SANITIZED or not self.library:
            raise unittest.SkipTest("nothing can be preloaded into a program with a sanitizer")
        # The loader only warns of a missing library, and the broker would run without any fault.
        assert pathlib.Path(self.library).is_file(), f"{self.library} is missing; build the tests first"
        self.directory = tempfile.TemporaryDirectory(prefix="braid-faults-")

    @property
    def environment(self):
        return {"LD_PRELOAD": self.library, "BRAID_TEST_FAULTS": self.directory.name}

    def begin(self, fault, number=None):
        """At one moment, whoever is looking."""
        new = pathlib.Path(self.directory.name) / "new"
        if number is None:
            new.touch()
        else:
            new.symlink_to(str(number))
        new.rename(new.with_name(fault))

    def end(self, fault):
        (pathlib.Path(self.directory.name) / fault).unlink()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.directory.cleanup()
