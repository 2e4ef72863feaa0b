# `braid inspect` against directories that make_store wrote. Python's standard library only.
add_executable(make_store make_store.cc)
target_link_libraries(make_store PRIVATE braid_flags braid_storage_testing)
braid_python_test(inspect.program inspect_test.py TIMEOUT 1800 ENV MAKE_STORE=$<TARGET_FILE:make_store> BRAID_DOCS=${PROJECT_SOURCE_DIR}/docs)
