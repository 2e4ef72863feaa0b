# Several directories in log.dirs. Each script covers both layouts.
foreach(name placement bad_disk cluster)
  braid_python_test(directories.${name} ${name}_test.py)
endforeach()
braid_python_test(directories.kafka_tools kafka_tools_test.py FULL)
