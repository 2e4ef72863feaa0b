#!/bin/sh
# usage: record_warnings.sh COMPILER ARGUMENT...
# Runs the compiler, and keeps its diagnostics in OBJECT.warnings, where the test tidy.warnings finds them.
for argument; do
  [ "${previous-}" = -o ] && warnings=$argument.warnings
  previous=$argument
done
"$@" 2>"$warnings"
status=$?
cat "$warnings" >&2
exit $status
