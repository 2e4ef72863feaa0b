# `./dev compare`, and the pages that it publishes.
braid_python_test(compare.publish publish_test.py TIMEOUT 900 FULL)
