# The shell blocks of the README and the user pages.
braid_python_test(manual.readme manual_test.py ARGS -k test_readme -k exemption -k first_pages)
braid_python_test(manual.lesson manual_test.py ARGS -k lesson)
braid_python_test(manual.commands manual_test.py TIMEOUT 900 FULL)
set_tests_properties(manual.commands PROPERTIES COST 150)  # the longest tests start first
