# Mirroring with the same offsets: from another Braid, from a scripted source, and from Apache Kafka.
foreach(layout commitlog partition)
  braid_python_test(mirror.copy_on_${layout} copy_test.py ENV BRAID_LAYOUT=${layout})
endforeach()
braid_python_test(mirror.bad_input bad_input_test.py SYSTEM_PYTHON)
braid_python_test(mirror.transactional_ids transactional_ids_test.py SYSTEM_PYTHON)
braid_python_test(mirror.groups groups_test.py SYSTEM_PYTHON)
braid_python_test(mirror.cluster cluster_test.py)
braid_python_test(mirror.from_kafka kafka_test.py FULL TIMEOUT 1800)
