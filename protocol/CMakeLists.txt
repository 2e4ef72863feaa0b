# Bytes, batches, messages: no files, no sockets, no logging. Each box depends only on those before it.
foreach(library libisal libzstd liblz4 snappy zlib)
  pkg_check_modules(${library} REQUIRED IMPORTED_TARGET ${library})
endforeach()

braid_library(braid_base FOLDERS base DEPS PkgConfig::libisal Boost::headers)
braid_library(braid_wire FOLDERS wire DEPS braid_base)
braid_library(braid_records FOLDERS records
  DEPS braid_wire PkgConfig::libzstd PkgConfig::liblz4 PkgConfig::snappy PkgConfig::zlib)
add_subdirectory(messages)

# What protocol_recode does, apart from its input and output.
braid_library(braid_recode FOLDERS recode DEPS braid_messages_json braid_records)
braid_program(protocol_recode SOURCES recode/main.cc DEPS braid_recode)

if(BRAID_TESTS)
  braid_library(braid_protocol_testing SOURCES testing/document_example.cc testing/test_batches.cc DEPS braid_records GTest::gtest)
  target_compile_definitions(braid_protocol_testing PRIVATE BRAID_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  # Apart, since it puts the program's malloc in its hands.
  braid_library(braid_test_allocations SOURCES testing/test_allocations.cc DEPS braid_base)
endif()
braid_test(base_test FOLDERS base DEPS braid_base braid_test_allocations)
braid_test(wire_test FOLDERS wire DEPS braid_wire)
braid_test(records_test FOLDERS records DEPS braid_protocol_testing braid_test_allocations)
braid_test(messages_test FOLDERS messages DEPS braid_messages_json braid_protocol_testing braid_test_allocations)
braid_test(recode_test FOLDERS recode DEPS braid_recode)

# Each has an oracle besides "does not crash".
braid_fuzzers(FOLDERS fuzz SOURCES fuzz/message_input.cc DEPS braid_messages_json braid_records)
