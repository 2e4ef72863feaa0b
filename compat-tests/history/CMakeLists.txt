# What producers and readers were told while the broker was killed, against rules that hold always.
foreach(name rules record_model guards transaction_rules transactions share_groups delayed_delivery cluster_faults soak)
  braid_python_test(history.${name} ${name}_test.py)
endforeach()
braid_python_test(history.soak_with_faults soak_test.py FULL TIMEOUT 1200 ENV BRAID_SOAK_FAULTS=1)
braid_python_test(history.kafka_workloads kafka_workloads_test.py FULL TIMEOUT 1800)
braid_python_test(history.kills history_test.py)
braid_python_test(history.kills_with_one_loop history_test.py FULL ENV BRAID_LOOPS=1)
