"""The compatibility suite's copy of the schemas."""

import unittest

import emit_definitions


class Definitions(unittest.TestCase):
    def test_the_suite_has_the_current_schemas(self):
        copy = emit_definitions.SCHEMAS.parents[1] / "compat-tests/braid_compat/protocol/definitions.json"
        self.assertTrue(copy.read_text() == emit_definitions.definitions(), f"run protocol/codegen/emit_definitions.py > {copy}")
