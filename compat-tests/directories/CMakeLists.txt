# Several directories in log.dirs. Each script covers both layouts.
foreach(name placement bad_disk)
  braid_python_test(directories.${name} ${name}_test.py)
endforeach()
braid_python_test(directories.transactions transactions_test.py SYSTEM_PYTHON)
braid_python_test(directories.cluster cluster_test.py ARGS OnCommitLog OnPartitionLayout FullDirectory)
braid_python_test(directories.cluster_hung cluster_test.py ARGS HungDirectory FULL)
braid_python_test(directories.kafka_tools kafka_tools_test.py FULL)
