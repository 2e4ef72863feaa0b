# Run by ./dev bench broker; see docs/performance.md.
if(BRAID_TESTS)
  braid_program(bench_floor
    SOURCES bench_floor.cc inbox.cc
    DEPS braid_messages braid_storage)
  braid_program(bench_broker
    SOURCES bench_broker.cc clients.cc dialogues.cc frames.cc group_measures.cc group_member.cc inbox.cc load.cc measures.cc
      offsets_topic.cc produce_measures.cc read_measures.cc server_process.cc
      start_measures.cc ../../storage/bench/bench_program.cc ../../storage/bench/machine.cc ../../storage/bench/report.cc ../../storage/bench/workspace.cc
    DEPS braid_messages braid_storage_testing)
  set_target_properties(bench_broker PROPERTIES UNITY_BUILD OFF)
  add_dependencies(bench_broker braid bench_floor)
endif()
