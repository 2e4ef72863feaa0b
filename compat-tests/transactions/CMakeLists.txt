# Transactions on one broker: the protocol, every feature of the storage, and the tools.
foreach(layout commitlog partition)
  foreach(kind protocol storage)
    braid_python_test(transactions.${kind}_on_${layout} ${kind}_test.py ENV BRAID_LAYOUT=${layout})
  endforeach()
endforeach()
