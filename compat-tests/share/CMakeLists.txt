# Share groups, request by request: on one broker of each layout, and in a cluster.
foreach(layout commitlog partition)
  braid_python_test(share.delivery_on_${layout} delivery_test.py ENV BRAID_LAYOUT=${layout})
endforeach()
braid_python_test(share.administration administration_test.py)
braid_python_test(share.backoff backoff_test.py)
braid_python_test(share.lost_records lost_records_test.py)
