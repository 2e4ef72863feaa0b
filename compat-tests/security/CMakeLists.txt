# TLS and SASL.
function(braid_security_test name script)
  braid_python_test(security.${name} ${script}_test.py TIMEOUT 900 ENV ${ARGN})
endfunction()

foreach(name client_login cluster http_port kafka_differential kafka_setups kerberos kerberos_renewal login_limits oauth own_clients sasl scram_decoy settings tls)
  braid_security_test(${name} ${name})
endforeach()
foreach(client librdkafka librdkafka_pypi java franz_go kafkajs)
  braid_security_test(${client} mechanisms BRAID_CLIENT=${client})
endforeach()
braid_security_test(delegation delegation)
braid_security_test(cluster_with_faults cluster BRAID_FULL=1)
braid_security_test(sasl_on_kafka sasl BRAID_ON_KAFKA=1)
braid_security_test(kerberos_with_java kerberos BRAID_FULL=1)
braid_security_test(kerberos_on_kafka kerberos BRAID_FULL=1 BRAID_ON_KAFKA=1)
set_tests_properties(security.librdkafka_pypi security.java security.franz_go security.kafkajs security.sasl_on_kafka security.cluster_with_faults
  security.kerberos_with_java security.kerberos_on_kafka security.kafka_differential PROPERTIES LABELS full)
add_subdirectory(conformance)
