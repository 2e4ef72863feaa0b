# What `braid cluster` decides and requests. It reaches brokers only as their client, through broker/client.
set(folders plan execution requests)
braid_unit(rebalance COLD ${folders})
braid_library(braid_rebalance FOLDERS ${folders} DEPS braid_broker_foundation fmt::fmt)
braid_test(rebalance_test FOLDERS plan execution DEPS braid_rebalance braid_storage_testing)
