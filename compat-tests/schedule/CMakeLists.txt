# Schedule topics: their configuration, and delivery to librdkafka on one broker of each layout and in a cluster.
braid_python_test(schedule.topics topics_test.py)
braid_python_test(schedule.delivery delivery_test.py)
braid_python_test(schedule.mistakes mistakes_test.py FULL TIMEOUT 1200)
