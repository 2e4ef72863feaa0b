"""What the tests in compat-tests share. Put compat-tests on PYTHONPATH to import it; ctest and ./dev do.

broker.Broker is one Braid broker on a free port. cluster.Cluster starts everything else. What runs and where it runs are independent choices:

    Cluster(3, settings)                                        Braid and etcd
    Cluster(1, settings, etcd_members=0)                        a single Braid without etcd
    Cluster(1, settings, product=products.Kafka("3.9.1"))       a release of Apache Kafka; Kafka() is the reference release
    Cluster(3, product=Braid(defaults=LAYOUT_AND_LOOPS))        Braid without the tests' defaults, which turn retention off

    Cluster(...)                                                on the loopback interface
    Cluster(..., partitionable=True)                            with relays between the servers, for partition() and heal()
    Cluster(..., on_hosts=True)                                 each server in a network namespace, with DNS; needs root

cluster.brokers[id] has port, address, settings, start(), stop(), kill(), pause() and log() for both products. A failed start raises AssertionError.
The other modules are raw protocol clients, fault injection and test credentials.
BRAID_PROGRAM names the broker's program, BRAID_LAYOUT its storage layout, and BRAID_LOOPS its number of event loops (default: 3).
BRAID_QUIET_TOPICS starts each broker and cluster of Braid beside that many topics; see quiet_topics.py.
"""
