# Tags, views and the key index on both layouts. Each real client reads views in clients/client_test.py.
foreach(layout commitlog partition)
  braid_python_test(tags.${layout} *_test.py DISCOVER ENV BRAID_LAYOUT=${layout})
endforeach()
