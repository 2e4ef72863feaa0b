# The program against raw sockets and as an operator meets it, with one loop and with several.
set(everyday_with_one_loop disk frames kills pipelining waiting)  # ./dev full runs all tests with one loop too
set(with_tls slow_consumers half_close zero_copy)  # they need modules of the system's Python
foreach(kind admin_scale altered bad_batches clock consumer_groups deployment dev disk frames freeing group_kills group_soak groups half_close http isolation kills log_events many_groups many_partitions overload partitions pipelining producers read_cost requests retries serve slow_consumers stop streams streams_groups telemetry waiting write_cost zero_copy)
  set(python)
  if(kind IN_LIST with_tls)
    set(python SYSTEM_PYTHON)
  endif()
  braid_python_test(frames.${kind} ${kind}_test.py ${python})
  braid_python_test(frames.${kind}_with_one_loop ${kind}_test.py ${python} ENV BRAID_LOOPS=1)
  if(NOT kind IN_LIST everyday_with_one_loop)
    set_tests_properties(frames.${kind}_with_one_loop PROPERTIES LABELS full)
  endif()
endforeach()
braid_python_test(frames.quiet_topics quiet_topics_test.py)
braid_python_test(frames.name_case name_case_test.py)
braid_python_test(frames.missing_calls missing_calls_test.py ARGS Serving)
braid_python_test(frames.missing_calls_in_compare missing_calls_test.py FULL TIMEOUT 1800 ARGS Comparing)
