# The broker, as a library.
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)
find_package(Threads REQUIRED)
find_package(OpenSSL 3 REQUIRED)
pkg_check_modules(re2 REQUIRED re2)
find_library(unistring_LIBRARY unistring REQUIRED)
find_file(gssapi_HEADER gssapi/gssapi_ext.h REQUIRED)  # MIT Kerberos, which is loaded at run time
find_library(pugixml_LIBRARY pugixml REQUIRED)
find_path(protozero_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)

set(generated ${PROJECT_BINARY_DIR}/generated/broker)
file(MAKE_DIRECTORY ${generated}/config ${generated}/runtime)

set(key_table ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/config/generate_key_table.py)
file(GLOB key_lists CONFIGURE_DEPENDS config/*.tsv)
add_custom_command(
  OUTPUT ${generated}/config/key_table.cc ${generated}/config/resource_key_tables.cc
  COMMAND ${key_table} cpp ${generated}/config/key_table.cc
  COMMAND ${key_table} resources ${generated}/config/resource_key_tables.cc
  DEPENDS config/generate_key_table.py partition/topic_settings.cc ${key_lists}
  COMMENT "Generating the tables of configuration keys")

# Records of the metadata log and the messages of Braid's own APIs, by the generator that makes Kafka's messages.
set(message_folder ${PROJECT_BINARY_DIR}/generated/protocol/messages)
file(GLOB metadata_schemas CONFIGURE_DEPENDS metadata/schema/*.schema mirror/schema/*.schema tiering/schema/*.schema coordinator/transactions/schema/*.schema)
file(GLOB message_generator CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/protocol/codegen/*.py)
set(metadata_sources)
foreach(schema_file ${metadata_schemas})
  get_filename_component(name ${schema_file} NAME_WE)
  list(APPEND metadata_sources ${message_folder}/${name}.cc ${message_folder}/${name}.h)
endforeach()
add_custom_command(
  OUTPUT ${metadata_sources}
  COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
    ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/protocol/codegen/generate.py messages --out ${message_folder} ${metadata_schemas}
  DEPENDS ${metadata_schemas} ${message_generator}
  COMMENT "Generating records of the metadata log")

# Looks for a new commit in each build, and writes the header only then.
add_custom_target(braid_revision
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DVERSION=${PROJECT_VERSION} -DOUT=${generated}/runtime/revision.h
    -P ${CMAKE_CURRENT_SOURCE_DIR}/runtime/revision.cmake
  BYPRODUCTS ${generated}/runtime/revision.h)

# Boost's compiled halves, each in one file without our warnings.
add_library(braid_boost STATIC boost/asio.cc boost/json.cc)
target_link_libraries(braid_boost PUBLIC Boost::headers OpenSSL::SSL Threads::Threads)
target_compile_definitions(braid_boost PUBLIC BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED)
if(BRAID_SANITIZE)
  target_compile_options(braid_boost PRIVATE -fsanitize=${BRAID_SANITIZE} -fno-omit-frame-pointer)
endif()

add_subdirectory(replication)  # it needs none of the headers below

braid_precompile(broker DEPS braid_boost HEADERS
  boost/asio.hpp boost/asio/ssl.hpp boost/beast/core.hpp boost/beast/http.hpp
  boost/intrusive/list.hpp boost/intrusive/set.hpp boost/json.hpp boost/unordered/unordered_flat_map.hpp)
set(braid_pch ${braid_pch} PARENT_SCOPE)  # tools/ uses it too

braid_embed(braid_explorer_assets
  kExplorerPage http/explorer/web/index.html
  kExplorerStyle http/explorer/web/style.css
  kExplorerLogo http/explorer/web/logo.svg
  kExplorerApi http/explorer/web/api.js
  kExplorerApp http/explorer/web/app.js
  kExplorerClients http/explorer/web/clients.js
  kExplorerCluster http/explorer/web/cluster.js
  kExplorerComponents http/explorer/web/components.js
  kExplorerFormat http/explorer/web/format.js
  kExplorerGroups http/explorer/web/groups.js
  kExplorerLabels http/explorer/web/labels.js
  kExplorerLogMap http/explorer/web/log_map.js
  kExplorerMap http/explorer/web/map.js
  kExplorerMapControls http/explorer/web/map_controls.js
  kExplorerMirror http/explorer/web/mirror.js
  kExplorerPayload http/explorer/web/payload.js
  kExplorerRecordTable http/explorer/web/record_table.js
  kExplorerRecords http/explorer/web/records.js
  kExplorerSegmentMap http/explorer/web/segment_map.js
  kExplorerStorage http/explorer/web/storage.js
  kExplorerTopics http/explorer/web/topics.js
  kExplorerTrace http/explorer/web/trace.js
  kExplorerTransactions http/explorer/web/transactions.js)

braid_unit(foundation logging runtime metrics transport client)
braid_unit(configuration COLD config security/kerberos security/sasl)
braid_unit(requests security/acl security/quota partition/producers partition partition/read indexing api api/data net)
braid_unit(copying peer replication/service
  mirror/status mirror/source mirror/runtime mirror/topics mirror/records mirror/groups mirror/transactions mirror/access mirror/check mirror)
braid_unit(groups coordinator/runtime coordinator/consumer coordinator/groups coordinator/transactions api/groups api/transactions)
braid_unit(delivery share/state share/members share/delivery schedule api/share)
braid_unit(metadata cluster/model cluster/controller metadata metadata/topics metadata/service directories/disks directories/placement directories)
braid_unit(administration COLD security/delegation metadata/etcd cluster/service coordinator/streams audit api/audit api/cluster api/configs api/replicas api/security api/topics)
braid_unit(tiering partition/remote tiering/store/s3 tiering/store tiering/format tiering/manifest tiering/read tiering/rules tiering/service)
braid_unit(simulation COLD directories/testing directories/testing/machine directories/testing/clients)
braid_unit(cluster_simulation COLD cluster/testing cluster/testing/machines cluster/testing/clients)
braid_unit(test_support COLD testing)
braid_unit(assembly COLD tiering/catalog tiering/admin telemetry api/group_reports http http/explorer .)

# The Kafka client, and what it shares with the broker to connect with TLS and SASL.
set(foundation_folders logging runtime config metrics transport security/kerberos security/sasl client)
braid_library(braid_broker_foundation
  FOLDERS ${foundation_folders}
  SOURCES ${generated}/config/key_table.cc ${generated}/config/resource_key_tables.cc
  DEPS braid_messages braid_storage braid_boost fmt::fmt spdlog::spdlog ${re2_LINK_LIBRARIES} ${unistring_LIBRARY}
    ${CMAKE_DL_LIBS})
add_dependencies(braid_broker_foundation braid_revision)
set_source_files_properties(runtime/build_info.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # every commit changes it

set(folders
  .
  audit security/acl security/quota security/delegation
  tiering/store/s3 tiering/store
  tiering/format tiering/manifest tiering/rules tiering/catalog tiering/service tiering/admin
  cluster/model cluster/controller
  partition/producers partition/remote partition tiering/read partition/read
  metadata metadata/topics metadata/service metadata/etcd
  peer replication/service cluster/service
  indexing
  directories/disks directories/placement directories
  coordinator/runtime coordinator/consumer coordinator/groups coordinator/streams coordinator/transactions
  share/state share/members share/delivery
  schedule telemetry
  mirror/status mirror/source mirror/runtime mirror/topics mirror/records mirror/groups mirror/transactions mirror/access mirror/check mirror
  api api/audit api/cluster api/configs api/data api/group_reports api/groups api/replicas api/security api/share api/topics api/transactions
  net
  http http/explorer)
braid_library(braid_broker
  FOLDERS ${folders}
  SOURCES ${metadata_sources}
  DEPS braid_messages braid_records braid_replication braid_boost spdlog::spdlog prometheus-cpp::core braid_broker_foundation)
target_link_libraries(braid_broker PRIVATE braid_explorer_assets ${pugixml_LIBRARY})

braid_library(braid_broker_testing FOLDERS testing DEPS braid_broker braid_storage_testing)
set_target_properties(braid_broker_testing PROPERTIES EXCLUDE_FROM_ALL ON)
braid_test(broker_test MERGED FOLDERS ${foundation_folders} ${folders}
  DEPS braid_broker_testing braid_storage_testing braid_protocol_testing braid_test_allocations)
# The simulations replace the C library's thread functions, so each is a program of its own. Their threads never run at the same time.
if(BRAID_TESTS AND NOT BRAID_SANITIZE STREQUAL "thread")
  braid_library(braid_directory_simulation FOLDERS directories/testing directories/testing/machine directories/testing/clients
    DEPS braid_broker_testing braid_storage_testing braid_protocol_testing ${CMAKE_DL_LIBS})
  set_target_properties(braid_directory_simulation PROPERTIES EXCLUDE_FROM_ALL ON)
  braid_test(directory_simulation_test FOLDERS directories/testing DEPS braid_directory_simulation)

  braid_library(braid_cluster_simulation FOLDERS cluster/testing cluster/testing/machines cluster/testing/clients DEPS braid_directory_simulation)
  set_target_properties(braid_cluster_simulation PROPERTIES EXCLUDE_FROM_ALL ON)
  # posix_volumes(), the constructor of StopSignals and log(), which cluster/testing/machines/broker_process.cc gives to each broker separately.
  target_link_options(braid_cluster_simulation INTERFACE
    LINKER:--wrap=_ZN5braid6broker13posix_volumesEv
    LINKER:--wrap=_ZN5braid6broker11StopSignalsC1ERN5boost4asio10io_contextESt8functionIFviEE
    LINKER:--wrap=_ZN5braid6broker3logENS0_8LogLevelESt17basic_string_viewIcSt11char_traitsIcEES5_St16initializer_listINS0_8LogFieldEE)
  braid_test(cluster_simulation_test FOLDERS cluster/testing DEPS braid_cluster_simulation)
endif()
braid_fuzzers(FOLDERS transport security/kerberos security/sasl DEPS braid_broker_foundation)
braid_fuzzers(FOLDERS mirror telemetry DEPS braid_broker)
braid_fuzzers(FOLDERS schedule DEPS braid_broker braid_storage_env_testing)
braid_fuzzers(FOLDERS tiering/catalog tiering/format tiering/manifest tiering/store/s3 DEPS braid_broker)
braid_fuzzers(FOLDERS config SOURCES config/properties.cc DEPS braid_base)

braid_script_test(broker.key_table_generator
  COMMAND ${Python3_EXECUTABLE} -B -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR}/config -p *_test.py)
braid_script_test(broker.key_table_in_docs_is_current
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/config/generate_key_table.py check ${PROJECT_SOURCE_DIR}/docs)
