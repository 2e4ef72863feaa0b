# The suites themselves run by `./dev compat`; this is what judges them.
braid_python_test(suites.judging run_test.py)
