#!/usr/bin/env bash
# librdkafka 2.15.1 with its tests, from a package of npm that carries both. Some minutes on two idle cores.
set -euo pipefail

rm -rf package ./*.tgz
npm pack --silent @confluentinc/kafka-javascript@1.10.1
tar xzf ./*.tgz
cd package/deps/librdkafka
bash ./configure
make -j"$BRAID_BUILD_JOBS" libs
make -j"$BRAID_BUILD_JOBS" -C tests build
make -C tests/java  # against the Kafka in $KAFKA_JARS
