# The state machines are a library of their own, so that their simulation links nothing else of the broker.
braid_library(braid_replication FOLDERS protocol machine DEPS braid_storage)
braid_test(replication_test MERGED FOLDERS protocol machine DEPS braid_replication braid_protocol_testing)
braid_fuzzers(FOLDERS protocol SOURCES protocol/stream_codec.cc DEPS braid_wire)

if(BRAID_TESTS)
  braid_files(simulation *.cc testing)
  braid_files(tiering *.cc ../partition/remote ../tiering/manifest ../tiering/rules)
  list(FILTER tiering EXCLUDE REGEX "_(test|fuzz)\\.cc$")
  braid_program(replication_simulation
    SOURCES ${simulation} ../cluster/controller/leader_choice.cc ../cluster/controller/leadership.cc ../cluster/controller/shutdown_rules.cc
      ${tiering} ../tiering/format/object_index.cc ../tiering/store/object_checks.cc ../tiering/store/object_store.cc ../testing/memory_object_store.cc
    DEPS braid_replication fmt::fmt)
  # The linker sends the calls of each safety rule through testing/broken_rules.cc.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS testing/broken_rules.cc)
  file(READ testing/broken_rules.cc broken_rules)
  string(REGEX MATCHALL "_ZN5braid[A-Za-z0-9_]+" symbols "${broken_rules}")
  list(TRANSFORM symbols PREPEND -Wl,--wrap=)
  target_link_options(replication_simulation PRIVATE ${symbols})
endif()
set(seeds 30)
set(tiered_seeds 10)
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT BRAID_SANITIZE)
  set(seeds 500)
  set(tiered_seeds 150)
endif()
braid_script_test(replication.simulation COMMAND replication_simulation run ${seeds})
braid_script_test(replication.simulation_with_tiering COMMAND replication_simulation run-tiered ${tiered_seeds})
braid_script_test(replication.simulation_detects_broken_rules FULL COMMAND replication_simulation break 10000 TIMEOUT 600)
