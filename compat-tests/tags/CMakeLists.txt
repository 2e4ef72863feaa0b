# Tags, views and the key index on both layouts. Each real client reads views in clients/client_test.py.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
foreach(layout commitlog partition)
  braid_script_test(tags.${layout} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LAYOUT=${layout}
      BRAID_LOOPS=2 ${Python3_EXECUTABLE} -B -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR} -p *_test.py)
endforeach()
