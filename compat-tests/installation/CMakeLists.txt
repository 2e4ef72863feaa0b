# The packages, unpacked outside the checkout. fresh_root_test.py takes minutes and runs in `./dev full`.
braid_python_test(installation.packages packages_test.py)
