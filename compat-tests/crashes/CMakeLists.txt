# A store with its real threads on real files, killed and cut under load. Python's standard library, mount and mkfs.ext4.
add_executable(store_load store_load.cc)
target_link_libraries(store_load PRIVATE braid_flags braid_storage_testing)
foreach(kind kill cut)
  braid_python_test(crashes.${kind} ${kind}_test.py TIMEOUT 1500 ENV BRAID_STORE_LOAD=$<TARGET_FILE:store_load>)
endforeach()
foreach(kind data_directory sync_order)
  braid_python_test(crashes.${kind} ${kind}_test.py)
endforeach()
