# `braid topic`, `braid group` and the help, checked against librdkafka (Debian's python3-confluent-kafka).
foreach(name addresses commands failures input usage)
  braid_python_test(cli.${name} ${name}_test.py SYSTEM_PYTHON)
endforeach()
braid_python_test(cli.commands_in_a_cluster commands_test.py SYSTEM_PYTHON ENV BRAID_SERVER=cluster BRAID_LAYOUT=partition)
braid_python_test(cli.commands_on_kafka commands_test.py SYSTEM_PYTHON FULL ENV BRAID_SERVER=kafka)
braid_python_test(cli.admin admin_test.py SYSTEM_PYTHON)
braid_python_test(cli.admin_in_a_cluster admin_test.py SYSTEM_PYTHON FULL ENV BRAID_SERVER=cluster BRAID_LAYOUT=partition)
braid_python_test(cli.admin_on_kafka admin_test.py SYSTEM_PYTHON FULL ENV BRAID_SERVER=kafka)
