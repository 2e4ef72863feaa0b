# What `./dev test` and `./dev full` run, in which order, and how it is counted.
braid_python_test(runs.are_counted *_test.py DISCOVER)
