# Three brokers in network namespaces. Only the test of the arithmetic and the page runs without root.
braid_python_test(partial_failures.results results_test.py)
if(NOT BRAID_SANITIZE)  # a library is preloaded into a broker
  braid_python_test(partial_failures.host_names host_names_test.py FULL)
  braid_python_test(partial_failures.clients __main__.py FULL TIMEOUT 3600)
endif()
