# Checks against the outside: real clients, and the real classes of Kafka.
add_subdirectory(harness)
foreach(room authorization cli clients cluster codec_conformance compare crashes directories explorer frames history inspect installation layouts manual mirror partial_failures retention schedule security share side_by_side suites tags tiering transactions upgrade)
  add_subdirectory(${room})
endforeach()
