# Our codec against Kafka's classes. The corpus needs Python only; the whole comparison needs Java and Maven, else it is skipped.
braid_script_test(codec_conformance.the_comparison_finds_what_is_planted
  COMMAND ${Python3_EXECUTABLE} -B -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR} -p *_test.py)
braid_script_test(codec_conformance.recode_says_when_its_streams_fail
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/recode_streams.py $<TARGET_FILE:protocol_recode>)
braid_script_test(codec_conformance.corpus
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/corpus.py check $<TARGET_FILE:protocol_recode>)
braid_script_test(codec_conformance.kafka FULL NEEDS protocol_recode
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py --build ${PROJECT_BINARY_DIR} TIMEOUT 900)
