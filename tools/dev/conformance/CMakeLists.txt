# `./dev conformance`, and the table that it publishes.
braid_python_test(conformance.page page_test.py)
