# Run by ./dev bench storage; see docs/internals/benchmarks.md.
if(BRAID_TESTS)
  braid_program(bench_storage
    SOURCES append_measures.cc bench_program.cc bench_storage.cc counting_file_system.cc heap_count.cc load.cc machine.cc open_measures.cc raw_disk.cc
      read_measures.cc report.cc workspace.cc
    DEPS braid_storage_testing)
endif()
