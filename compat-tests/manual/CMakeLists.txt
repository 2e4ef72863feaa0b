# The shell blocks of the README and the user pages.
braid_python_test(manual.commands manual_test.py TIMEOUT 900 SYSTEM_PYTHON)
