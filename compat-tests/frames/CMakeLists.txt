# The program against raw sockets and as an operator meets it, with one loop and with several. Python's standard library only.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
if(BRAID_TESTS)
  add_library(faulty_machine MODULE faulty_machine.cc)
  target_link_libraries(faulty_machine PRIVATE ${CMAKE_DL_LIBS})
endif()
foreach(loops 1 3)
  foreach(kind admin_scale altered bad_batches clock consumer_groups deployment dev disk frames freeing group_kills group_soak groups http isolation kills log_events overload partitions producers read_cost requests retries serve streams waiting)
    braid_script_test(frames.${kind}_with_${loops}_loops TIMEOUT 600
      COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/codec_conformance BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LOOPS=${loops} BRAID_SANITIZED=${BRAID_SANITIZE}
        BRAID_FAULTY_MACHINE=$<TARGET_FILE:faulty_machine>
        ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
  endforeach()
endforeach()
# The slow tests are repeated with three loops only in ./dev full.
foreach(kind admin_scale group_soak overload read_cost serve)
  set_tests_properties(frames.${kind}_with_3_loops PROPERTIES LABELS full)
endforeach()
