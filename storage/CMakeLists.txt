# Bytes on disk; knows no Kafka message, no API key, no Kafka error code.
set(commitlog commitlog commitlog/format commitlog/state commitlog/write commitlog/read commitlog/recovery commitlog/maintenance)
set(cleaner clock cleaner cleaner/survey cleaner/deadlines cleaner/plan cleaner/job cleaner/retention cleaner/compaction cleaner/relocation cleaner/erasure)
set(shared . files offsets batches space statistics threads)  # by both layouts
braid_unit(commit_log ${shared} consumequeue ${commitlog})
braid_unit(segments segment index partition)
braid_unit(cleaner relocation compaction ${cleaner})
braid_unit(offline COLD layout inspect)
braid_library(braid_storage_env FOLDERS env DEPS braid_base)  # the seam to the disk needs nothing of the store above it
braid_library(braid_storage FOLDERS ${shared} segment ${commitlog} consumequeue index partition layout relocation compaction ${cleaner} inspect DEPS braid_storage_env braid_records)
# mutants/ replaces functions of these files at link time, which works only for calls from another object file.
set_source_files_properties(commitlog/format/commit_log_format.cc commitlog/format/control_entry.cc commitlog/format/partition_record.cc
  commitlog/state/checkpoint.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# What tests, fuzzers and measures of stores share.
braid_library(braid_storage_env_testing FOLDERS testing/env DEPS braid_storage_env)
braid_library(braid_storage_testing FOLDERS testing DEPS braid_storage braid_storage_env_testing)
set_target_properties(braid_storage_env_testing braid_storage_testing PROPERTIES EXCLUDE_FROM_ALL ON)

braid_test(storage_env_test MERGED FOLDERS env testing/env DEPS braid_storage_env_testing)
braid_test(commitlog_test MERGED FOLDERS ${shared} ${commitlog} consumequeue index DEPS braid_storage_testing braid_protocol_testing)
braid_test(segment_test FOLDERS segment DEPS braid_storage_testing)
braid_test(layout_test MERGED FOLDERS partition layout DEPS braid_storage_testing braid_protocol_testing)
braid_test(cleaner_test MERGED FOLDERS ${cleaner} DEPS braid_storage_testing braid_protocol_testing)
# A simulated year of 10,000 partitions runs in this file's own loops.
set_source_files_properties(cleaner/plan/planner_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS $<$<CONFIG:Release>:-O2>)
braid_test(inspect_test FOLDERS inspect DEPS braid_storage_testing braid_protocol_testing)
braid_test(store_test OPTIMIZED FOLDERS testing DEPS braid_storage_testing)
add_subdirectory(mutants)

braid_fuzzers(FOLDERS ${commitlog} consumequeue DEPS braid_storage_testing)
if(braid_has_fuzzers)
  braid_program(storage_seeds SOURCES testing/fuzz_seeds_main.cc DEPS braid_storage_testing)
  add_dependencies(fuzzers storage_seeds)
endif()
