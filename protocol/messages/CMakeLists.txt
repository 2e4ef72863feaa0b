# One .h, .cc and _json.cc per schema file, generated into the build folder. All by one command: starting Python takes longer than a file does,
# and what stays the same is not touched, so that a change to one schema compiles its files and their users alone.
set(generated ${PROJECT_BINARY_DIR}/generated/protocol/messages)
set(schema_folder ${PROJECT_SOURCE_DIR}/protocol/schema)
set(generate ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
  ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/protocol/codegen/generate.py)
file(GLOB schema_files CONFIGURE_DEPENDS ${schema_folder}/*.schema)
file(GLOB generator_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/protocol/codegen/*.py)
list(FILTER generator_files EXCLUDE REGEX "import_from_kafka|kafka_definitions|schema_text|coverage")

set(message_sources)
set(json_sources)
foreach(schema_file ${schema_files})
  get_filename_component(name ${schema_file} NAME_WE)
  list(APPEND message_sources ${generated}/${name}.cc ${generated}/${name}.h)
  list(APPEND json_sources ${generated}/${name}_json.cc)
endforeach()
add_custom_command(
  OUTPUT ${message_sources} ${json_sources}
  COMMAND ${generate} messages --out ${generated} ${schema_files}
  DEPENDS ${schema_files} ${generator_files}
  COMMENT "Generating messages")

set(table_files ${generated}/api_key.h ${generated}/api_table.cc ${generated}/error_code.h ${generated}/error_code.cc
  ${generated}/registry_table.cc)
add_custom_command(
  OUTPUT ${generated}/tables.stamp
  BYPRODUCTS ${table_files}
  COMMAND ${generate} tables --out ${generated} ${schema_folder}
  COMMAND ${CMAKE_COMMAND} -E touch ${generated}/tables.stamp
  DEPENDS ${schema_files} ${schema_folder}/apis.tsv ${schema_folder}/errors.tsv ${generator_files}
  COMMENT "Generating the tables of APIs and errors")
add_custom_target(braid_message_tables DEPENDS ${generated}/tables.stamp)

braid_library(braid_messages
  SOURCES api.cc encode_fault.cc field_forms.cc ${generated}/api_table.cc ${generated}/error_code.cc ${message_sources}
  DEPS braid_wire)
add_dependencies(braid_messages braid_message_tables)
# Several generated files in one compiler run: most of each small one is the same headers again.
set_target_properties(braid_messages PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE BATCH UNITY_BUILD_BATCH_SIZE 32)
set_source_files_properties(api.cc encode_fault.cc field_forms.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# For tests, tools and fuzzers only: what it costs at run time does not matter, what it costs to compile does.
braid_library(braid_messages_json SOURCES registry.cc ${generated}/registry_table.cc ${json_sources} DEPS braid_messages)
target_compile_options(braid_messages_json PRIVATE -O0)
set_target_properties(braid_messages_json PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE BATCH UNITY_BUILD_BATCH_SIZE 64)
set_source_files_properties(registry.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

set(codegen ${PROJECT_SOURCE_DIR}/protocol/codegen)
set(python ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1 ${Python3_EXECUTABLE})
braid_script_test(codegen.generator_and_importer COMMAND ${python} -m unittest discover -t ${codegen} -s ${codegen}/tests -p "*_test.py")
braid_script_test(codegen.coverage_page_is_current COMMAND ${python} ${codegen}/coverage.py --check)
braid_script_test(codegen.schema_is_what_kafkas_jars_say FULL COMMAND ${python} ${codegen}/import_from_kafka.py --check
  AFTER codec_conformance.kafka)  # which fetches the jars
