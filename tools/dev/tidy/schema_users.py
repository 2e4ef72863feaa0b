#!/usr/bin/env python3
"""A change to one schema file compiles little: few source files include what is generated from it, directly or through others.

usage: schema_users.py PROJECT_ROOT          finds schemas with more than SOURCES_MAX
       schema_users.py PROJECT_ROOT --list   counts them for each schema
"""

import collections
import sys

from layers import INCLUDE
from source_tree import Finding, files, lines, report

SOURCES_MAX = 16  # with the message library and what is linked again, some 30 s on two cores
GENERATED = "protocol/messages/{}.h"


def included(root):
    """By source or header: the project's files that it names in #include lines."""
    return {str(path): {match.group(1) for _, text in lines(root, path) for match in [INCLUDE.match(text)] if match and match.group(1)}
            for path in files(root, ".h", ".cc")}


def reached(start, includes):
    """All that a source includes, also through others."""
    seen, left = set(), [start]
    while left:
        for name in includes.get(left.pop(), ()):
            if name not in seen:
                seen.add(name)
                left.append(name)
    return seen


def user_counts(root):
    """By schema file: how many sources are compiled again when it changes."""
    includes = included(root)
    users = collections.Counter(name for source in includes if source.endswith(".cc") for name in reached(source, includes))
    return {path: users[GENERATED.format(path.stem)] for path in files(root, ".schema")}


def check(root):
    counts = user_counts(root)
    return [Finding(path, 1, f"{count} source files include what is generated from it, {SOURCES_MAX} may: include it where it is used, not in headers")
            for path, count in counts.items() if count > SOURCES_MAX], len(counts)


if __name__ == "__main__":
    if "--list" in sys.argv:
        for schema, count in sorted(user_counts(sys.argv[1]).items(), key=lambda row: -row[1]):
            print(f"{count:4} {schema}")
    else:
        sys.exit(report("schema_users", *check(sys.argv[1])))
