# Run by ./dev bench broker; see docs/performance.md.
if(BRAID_TESTS)
  braid_program(bench_floor SOURCES bench_floor.cc DEPS braid_bench)
  braid_program(bench_broker
    SOURCES bench_broker.cc clients.cc group_measures.cc group_member.cc measures.cc offsets_topic.cc produce_measures.cc read_measures.cc
      server_process.cc start_measures.cc
      ../../storage/bench/bench_program.cc ../../storage/bench/machine.cc ../../storage/bench/report.cc ../../storage/bench/workspace.cc
    DEPS braid_bench braid_storage_testing)
  braid_program(bench_share SOURCES bench_share.cc DEPS braid_bench braid_broker_foundation)
  add_dependencies(bench_broker braid bench_floor)
endif()
