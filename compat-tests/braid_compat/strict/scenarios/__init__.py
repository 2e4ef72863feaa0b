"""Each module has a dictionary SCENARIOS, from a name to its steps."""
