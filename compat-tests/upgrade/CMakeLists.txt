# Data directories written by earlier releases. Every build must open them with identical contents.
braid_python_test(upgrade.stored_directories stored_directories_test.py)
