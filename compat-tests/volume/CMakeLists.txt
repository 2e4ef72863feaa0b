# A block device with the limits of a cloud volume. See docs/internals/benchmark_volume.md. Without libfuse, its tests are skipped.
pkg_check_modules(fuse3 QUIET IMPORTED_TARGET fuse3)
if(fuse3_FOUND)
  braid_program(volume_server SOURCES volume_server.cc DEPS braid_broker_foundation PkgConfig::fuse3)
  add_dependencies(bench_programs volume_server)
endif()
braid_python_test(volume.usage usage_test.py SYSTEM_PYTHON)
braid_python_test(volume.mount mount_test.py)
braid_python_test(volume.compare comparison_test.py FULL)
