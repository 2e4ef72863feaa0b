# A store with its real threads on real files, killed and cut under load. Python's standard library, mount and mkfs.ext4.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
if(BRAID_TESTS)
  add_executable(store_load store_load.cc)
  target_link_libraries(store_load PRIVATE braid_flags braid_storage_testing)
  foreach(kind kill cut)
    braid_script_test(crashes.${kind} TIMEOUT 1500
      COMMAND ${CMAKE_COMMAND} -E env BRAID_STORE_LOAD=$<TARGET_FILE:store_load>
        ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
  endforeach()
  foreach(kind data_directory sync_order)
    braid_script_test(crashes.${kind} TIMEOUT 600
      COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid>
        BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_FAULTY_MACHINE=$<TARGET_FILE:faulty_machine>
        ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
  endforeach()
endif()
