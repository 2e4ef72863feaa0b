#!/usr/bin/env bash
# librdkafka 2.15.1 with its tests, from a package of npm that carries both. Some minutes on two idle cores.
set -euo pipefail

rm -rf package ./*.tgz
npm pack --silent @confluentinc/kafka-javascript@1.10.1
tar xzf ./*.tgz
cd package/deps/librdkafka
# Four tests skip themselves without RapidJSON, in whose unused templates GCC 16 finds an error.
bash ./configure --cxx="${CXX:-g++} -Wno-template-body"
grep -q 'WITH_RAPIDJSON 1' config.h || { echo "librdkafka's tests need RapidJSON; see $PWD/config.log" >&2; exit 1; }
make -j"$BRAID_BUILD_JOBS" libs
make -j"$BRAID_BUILD_JOBS" -C tests build
make -C tests/java  # against the Kafka in $KAFKA_JARS
