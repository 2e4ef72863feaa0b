"""What the tests in compat-tests share. Put compat-tests on PYTHONPATH to import it; ctest and ./dev do.

    broker.Broker       one broker                  cluster.Cluster     etcd and several brokers
    servers.start       Apache Kafka (kafka.Kafka) or Braid (braid.Braid), in processes that may outlive the caller

All of them are built on server_process.ServerProcess. The other modules are raw protocol clients, fault injection and test credentials.
BRAID_PROGRAM names the broker's program, BRAID_LAYOUT its storage layout, and BRAID_LOOPS its number of event loops (default: 3).
"""
